import { execFileSync } from 'node:child_process';

/**
 * Installs missing dependencies, which needs root, and sets `TEST_PYTHON`. The suite fails if an installation fails.
 */
export default function setup(): void {
  execFileSync('bash', ['cluster/deps.sh', 'programs'], { stdio: 'inherit' });
  const output = execFileSync('bash', ['cluster/python.sh'], { stdio: ['ignore', 'pipe', 'inherit'] });
  process.env['TEST_PYTHON'] = output.toString().trim();
}
