// @module-tag data-safety
/** A minimal control plane that keeps its data on servers outside the cluster. The tests run in order. */
import { beforeAll, describe, expect, it } from 'vitest';
import { recordAt } from '../../../src/tools/sandbox/json.ts';
import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import { startMySQL, type MySQLServer } from '../../support/mysql-server.ts';
import { createRestrictedNamespace, ensureOperator, readSecretData, waitForCondition } from '../support/cluster.ts';
import { applyObject, getObject, kubectl, kubectlTimeoutFlag, listObjects, waitFor } from '../support/kubectl.ts';
import { controlPlaneRef, expectedVerifyResults, runVerifyCommand } from '../support/minimal-control-plane.ts';
import { describeS3Images, glanceOnS3, prepareS3Images } from './s3-images.ts';

const namespace = 'external';
let mysql: MySQLServer;

const applySecret = (name: string, stringData: Readonly<Record<string, string>>) =>
  applyObject({ apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name }, stringData });

function applyControlPlane(): Promise<string> {
  const { host, port, admin } = mysql;
  const external = { host, port, user: admin.user, secretName: 'database', caSecretName: 'database' };
  return applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OpenStackControlPlane',
    metadata: { namespace, name: 'cloud' },
    spec: {
      deletionPolicy: 'Delete',
      mariadb: { external },
      glance: glanceOnS3,
      ovnNetwork: {},
      nova: { virtType: 'fake' },
    },
  });
}

/** Waits until the message of the Ready condition contains `text`. */
async function waitForMessage(type: string, name: string, text: string): Promise<void> {
  const hasText = async () => {
    const live: StoredResource | undefined = await getObject(namespace, type, name);
    return live?.status?.conditions?.some((each) => each.type === 'Ready' && each.message.includes(text));
  };
  await waitFor(`${type}/${name} to report "${text}"`, 180, hasText, 3000);
}

beforeAll(async () => {
  mysql = await startMySQL();
  await ensureOperator();
  await createRestrictedNamespace(namespace);
  await prepareS3Images(namespace);
});

describe('A control plane on MySQL 8.4', () => {
  it('names the field of a wrong password, and creates no database', async () => {
    await applySecret('database', { password: 'wrong', 'ca.crt': mysql.ca });
    await applyControlPlane();
    await waitForMessage('openstackcontrolplane', 'cloud', 'external.secretName');
    expect(await mysql.query("SHOW DATABASES LIKE 'cloud%'")).toEqual([]);
  });

  it('passes kubectl openstack verify, with the data on the server and every connection encrypted', async () => {
    await applySecret('database', { password: mysql.admin.password, 'ca.crt': mysql.ca });
    await waitForCondition(namespace, controlPlaneRef, 'Ready', 600);
    expect(await runVerifyCommand(namespace)).toEqual(expectedVerifyResults);
    expect(await mysql.query('SELECT COUNT(*) > 0 FROM cloud_nova__nova.instances')).toEqual(['1']);
    expect(await mysql.query("SELECT DISTINCT ssl_type FROM mysql.user WHERE User LIKE 'cloud%'")).toEqual(['ANY']);
    const servers = await listObjects(namespace, 'statefulsets,pvc', '-l', 'app.kubernetes.io/name=mariadb');
    expect(servers).toEqual([]);
  });

  it('rotates the database password of a service', async () => {
    const readHash = () =>
      mysql.query("SELECT HEX(authentication_string) FROM mysql.user WHERE User LIKE 'cloud_placement%'");
    const readConfig = async () => (await readSecretData(namespace, 'cloud-placement-config'))['placement.conf'];
    const [[hash], config] = [await readHash(), await readConfig()];
    const request = `openstack.k8s.io/rotate=db-password=${Date.now()}`;
    await kubectl(['annotate', '-n', namespace, '--overwrite', 'placement/cloud-placement', request]);
    await waitFor('the new password', 120, async () => (await readHash())[0] !== hash, 2000);
    // The readiness probe logs in to the database.
    await waitForCondition(namespace, 'placement/cloud-placement', 'Ready');
    expect(await readConfig()).not.toBe(config);
  });
});

describeS3Images(namespace);

describe('The deletion of a control plane on MySQL 8.4', () => {
  it('drops only the databases that the operator created', async () => {
    await mysql.query('CREATE DATABASE cloud_heat__heat; CREATE TABLE cloud_heat__heat.a (id INT) SELECT 7 AS id');
    const references = { mariadbRef: 'cloud-mariadb', memcachedRef: 'cloud-memcached', keystoneRef: 'cloud-keystone' };
    // Without this field, Heat does not trust Keystone, and cannot remove itself from the catalog.
    const tls = recordAt(await getObject(namespace, 'glance', 'cloud-glance'), 'spec', 'tls');
    await applyObject({
      apiVersion: 'openstack.k8s.io/v1alpha1',
      kind: 'Heat',
      metadata: { namespace, name: 'cloud-heat' },
      spec: { ...references, tls, rabbitmqRef: 'cloud-rabbitmq', deletionPolicy: 'Delete' },
    });
    await waitForMessage('heat', 'cloud-heat', 'cloud_heat__heat already exists');
    for (const resource of ['heat/cloud-heat', controlPlaneRef])
      await kubectl(['delete', '-n', namespace, resource, kubectlTimeoutFlag(300)]);
    expect(await mysql.query("SHOW DATABASES LIKE 'cloud%'")).toEqual(['cloud_heat__heat']);
    expect(await mysql.query('SELECT id FROM cloud_heat__heat.a')).toEqual(['7']);
    expect(await mysql.query("SELECT User FROM mysql.user WHERE User LIKE 'cloud%'")).toEqual([]);
    await kubectl(['delete', 'namespace', namespace, kubectlTimeoutFlag(120)]);
    await mysql.stop();
  });
});
