#!/usr/bin/env node
/** The Redis operator and its command line. See docs/tutorials/build-an-operator.md. */
import { runCli } from 'openstack-operator';
import { redisBackup } from './backup.ts';
import { redis } from './redis.ts';

process.exitCode = await runCli({ kinds: [redis, redisBackup] });
