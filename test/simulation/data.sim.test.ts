import { describeCampaign } from './suite.ts';

describeCampaign('data');
