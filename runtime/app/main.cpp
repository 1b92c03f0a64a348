// SPDX-License-Identifier: Apache-2.0
#include <malloc.h>

#include "runtime/app/commands/cli.hpp"
#include "runtime/app/module.hpp"

int main(int argc, char** argv) {
  // librdkafka allocates each message on one thread and frees it on another. With glibc's fastbins that doubles its CPU time.
  mallopt(M_MXFAST, 0);
  sluice::app::register_modules();
  return sluice::app::run_command_line(argc, argv);
}
