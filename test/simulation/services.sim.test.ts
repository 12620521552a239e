import { describeCampaign } from './suite.ts';

describeCampaign('services');
