/** The names in a default installation of the OpenStack operator. */
import { openStackOperator } from '../../machines/openstack/operator.ts';
import { getPodSelector, getQuickstartLabel } from './operator-health.ts';

/** The name of the operator's Deployment and its Lease. */
export const operatorName = openStackOperator.name;
export const defaultOperatorNamespace = openStackOperator.name;
export const operatorPodSelector = getPodSelector(openStackOperator);
export const quickstartLabel = getQuickstartLabel(openStackOperator);
