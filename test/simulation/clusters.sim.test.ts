import { describeCampaign } from './suite.ts';

describeCampaign('clusters');
