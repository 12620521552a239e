/** Plays one case, and records the truth and the views during the incident and after the recovery. */

import { refOf } from '../../../src/kube/object.ts';
import { Annotation } from '../../../src/machines/openstack/operator.ts';
import { recordBackup } from '../../support/upgrade-backup.ts';
import { Scrapes, type Alert } from './alerts.ts';
import type { HealthCase } from './cases.ts';
import { openCloud, type Cloud } from './cloud.ts';
import type { Incident } from './incidents.ts';
import { innocentEdit, type Moment } from './moment.ts';
import { isKeystoneRunning, listLostCapabilities, OutageRecorder } from './truth.ts';
import { readViews } from './views.ts';

/** The minutes of each phase. */
const minutes = {
  quiet: 4,
  /** After each incident, before the next event. It is long enough for a check of the monitor to count as failed. */
  spacing: 2,
  /** After the last event, before the views are read. A monitor must be reported as silent after five minutes. */
  detection: 9,
  /** After that, before the alerts are read. The alert for a silent monitor waits for 15 minutes. */
  alerting: 13,
  /** Includes the longest back-off of a container. */
  recovery: 12,
};

async function setPaused({ admin, typeOf, listResources }: Cloud, value: 'true' | null): Promise<void> {
  const metadata = { annotations: { [Annotation.paused]: value } };
  for (const cr of listResources()) await admin.mergePatch(typeOf(cr.kind), refOf(cr), { metadata });
}

async function play(cloud: Cloud, { situation, incidents }: HealthCase): Promise<Moment[]> {
  const { clock, world, operator } = cloud;
  const truth = new OutageRecorder(world);
  const scrapes = new Scrapes();
  const wait = async (count: number): Promise<void> => {
    truth.sample();
    for (let minute = 0; minute < count; minute++) {
      await clock.advance(60_000);
      scrapes.scrape(cloud);
    }
  };
  const look = async () => ({
    now: clock.now(),
    lost: listLostCapabilities(world),
    outages: [...truth.outages],
    ...(await readViews(cloud)),
  });
  const edit = () => cloud.edit(innocentEdit.patch, innocentEdit.manager);
  const silenceMonitor = () => world.faults.inject('pod-not-ready:cloud-monitor');
  const isEdit = incidents.some((incident) => incident.isEdit);

  recordBackup(world);
  await wait(minutes.quiet);
  if (situation === 'after-change') await edit();
  if (situation === 'paused' && !isEdit) await setPaused(cloud, 'true');
  if (situation === 'blind') silenceMonitor();
  if (situation === 'restart') operator.stop();
  await clock.advance(15_000);

  const repairs = [];
  const injected: Incident[] = [];
  for (const incident of incidents) {
    const { name, inject, needsMonitor } = incident;
    injected.push(needsMonitor && !isKeystoneRunning(world) ? { name, inject, isOptional: true } : incident);
    repairs.push(await inject(cloud));
    truth.sample();
    await clock.advance(30_000);
    await operator.start();
    await wait(minutes.spacing);
  }

  if (situation === 'edit-during') await edit();
  if (situation === 'paused' && isEdit) await setPaused(cloud, 'true');
  if (situation === 'silent-monitor') silenceMonitor();
  if (situation === 'restart') {
    operator.stop();
    await clock.advance(30_000);
    await operator.start();
  }
  await wait(minutes.detection);
  const during = await look();
  // The alerts for an outage are already due. A deliberate outage has none.
  const isDue = during.lost.length > 0 && situation !== 'blind' && !incidents.every((each) => each.isDeliberate);
  await wait(isDue ? 0 : minutes.alerting);
  const lastFaultyMinute = scrapes.count - 1;

  for (const repair of repairs) await repair();
  world.faults.clear();
  if (situation === 'paused') await setPaused(cloud, null);
  await wait(minutes.recovery);
  const after = await look();

  const [alertsDuring, alertsAfter] = scrapes.listAlerts([lastFaultyMinute, scrapes.count - 1]) as [Alert[], Alert[]];
  const isSilent = situation === 'silent-monitor' || situation === 'blind';
  const common = { incidents: injected, isBlind: situation === 'blind' };
  return [
    { ...common, ...during, phase: 'during', alerts: alertsDuring, isPaused: situation === 'paused', isSilent },
    { ...common, ...after, phase: 'after', alerts: alertsAfter, isPaused: false, isSilent: false },
  ];
}

export async function runCase(healthCase: HealthCase): Promise<Moment[]> {
  const cloud = await openCloud();
  try {
    return await play(cloud, healthCase);
  } finally {
    cloud.stop();
  }
}
