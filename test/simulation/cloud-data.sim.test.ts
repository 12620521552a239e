// @module-tag data-safety
import { describeCampaign } from './suite.ts';

describeCampaign('cloud-data');
