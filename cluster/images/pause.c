/* Holds a Pod's namespaces open and reaps orphaned processes until it receives SIGINT or SIGTERM. */
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

static void terminate(int signal) { (void)signal; _exit(0); }
static void reap(int signal) { (void)signal; while (waitpid(-1, 0, WNOHANG) > 0); }

int main(void) {
  signal(SIGINT, terminate);
  signal(SIGTERM, terminate);
  signal(SIGCHLD, reap);
  for (;;) pause();
}
