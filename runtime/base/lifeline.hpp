// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <fcntl.h>
#include <sys/types.h>

#include <csignal>

namespace sluice {

// Makes the kernel kill the group when the pipe's write end closes. The child must keep `read_end` open. PR_SET_PDEATHSIG would follow
// the spawning thread instead of its process, and would spare the processes that the child starts.
[[nodiscard]] inline bool kill_group_on_hangup(int read_end, pid_t group) {
  return fcntl(read_end, F_SETOWN, -group) == 0 && fcntl(read_end, F_SETSIG, SIGKILL) == 0 && fcntl(read_end, F_SETFL, O_ASYNC) == 0;
}

}  // namespace sluice
