import { describeCampaign } from './suite.ts';

describeCampaign('drift');
