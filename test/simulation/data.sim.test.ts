// @module-tag gate
// @module-tag data-safety
import { describeCampaign } from './suite.ts';

describeCampaign('data');
