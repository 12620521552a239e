import { describeCampaign } from './suite.ts';

describeCampaign('cloud-data');
