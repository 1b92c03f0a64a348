# SPDX-License-Identifier: Apache-2.0
"""A plugin's std::stop_callback can outwait its callback, whichever standard library has compiled the plugin.

Usage: cancel_test.py BUILD
"""
import tempfile
import unittest
from pathlib import Path

from tests.integration.scaffold import scaffold_test
from tests.support.command_line import BUILD, main

PROJECT = """cmake_minimum_required(VERSION 3.25)
project(waiting LANGUAGES CXX)
find_package(sluice-sdk REQUIRED)
add_executable(waiting waiting.cpp)
target_link_libraries(waiting PRIVATE sluice::sdk_testing)
"""
# The callback is still running when its destructor starts to wait, and the SDK's library must wake that destructor.
PROGRAM = """#include <atomic>
#include <thread>

#include <sluice/testing/plugin_subject.hpp>

using namespace std::chrono_literals;
std::atomic<bool> is_writing = false, is_cancelled = false;

struct Waiting final : sluice::Sink {
  struct Config {
    static void bind(sluice::Binding<Config>&) {}
  };
  static constexpr sluice::Descriptor kDescriptor{.id = "waiting", .summary = "Waits for a cancel"};

  Waiting(const Config&, sluice::Context& given) : context(given) {}
  void write(const sluice::Batch&, sluice::WriteResult&) override {
    const std::stop_callback slow(context.stop(), [] {
      is_cancelled = true;
      std::this_thread::sleep_for(300ms);
    });
    for (is_writing = true; !is_cancelled;) std::this_thread::sleep_for(1ms);
    context.throw_if_cancelled();
  }
  sluice::Context& context;
};
SLUICE_PLUGIN("waiting", "0.1.0", Waiting);

int main() {
  sluice::testing::PluginSink sink;
  const sluice::testing::TestPartition part;
  if (sink->open() || sink->assign({part}).failure) return 2;
  std::thread host([&] {
    while (!is_writing) std::this_thread::sleep_for(1ms);
    sink->cancel();
  });
  const auto failure = sink->write(part, {{.payload = "a"}}).failure;
  host.join();
  return failure && failure->outcome_class == sluice::OutcomeClass::kCancelled ? 0 : 3;
}
"""


class Cancel(unittest.TestCase):
    def test_a_call_ends_with_every_compiler(self):
        scratch = self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-cancel-"))
        prefix, compilers = scaffold_test.installed([BUILD], scratch)
        for compiler in compilers:
            with self.subTest(compiler):
                world = scaffold_test.World(f"{scratch}/{Path(compiler).name}", prefix, compiler)
                Path(world.folder, "CMakeLists.txt").write_text(PROJECT)
                Path(world.folder, "waiting.cpp").write_text(PROGRAM)
                world.run(f"cmake -S . -B build -DCMAKE_PREFIX_PATH={prefix} && cmake --build build")
                world.run("timeout 60 build/waiting")


if __name__ == "__main__":
    main()
