// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/crash_handler.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>

namespace sluice::crash {
namespace {

// A journal in a folder of its own; what dies writes into it.
class CrashHandler : public ::testing::Test {
 protected:
  CrashHandler() {
    std::string pattern = (std::filesystem::temp_directory_path() / "sluice_crash_XXXXXX").string();
    EXPECT_NE(::mkdtemp(pattern.data()), nullptr);
    folder_ = pattern;
  }
  ~CrashHandler() override { std::filesystem::remove_all(folder_); }

  // In the process that dies.
  template <typename Crash>
  void die_as(const std::string& connector, Crash crash) const {
    record_crashes(::open((folder_ / "crashes").c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600));
    std::thread([&] {
      const Blame blame(connector);
      running_call = "write";
      crash();
    }).join();
  }
  // All but the time.
  [[nodiscard]] std::string recorded() const {
    std::ifstream file(folder_ / "crashes");
    const std::string text(std::istreambuf_iterator<char>(file), {});
    return text.substr(std::min(text.find(' '), text.size()));
  }

  std::filesystem::path folder_;
};

void write_to_nowhere() {
  const volatile std::uintptr_t nowhere = 64;
  *reinterpret_cast<volatile int*>(nowhere) = 1;  // NOLINT(performance-no-int-to-ptr): what a plugin does that has no object
}

int recurse(volatile int* above) {
  if (*above < 0) return 0;
  volatile int here[256] = {*above + 1};
  return recurse(here) + here[0];
}

TEST_F(CrashHandler, PutsAFaultDownToTheConnectorOfItsThread) {
  EXPECT_DEATH(die_as("to_shop", write_to_nowhere), "connector to_shop crashed with SIGSEGV in `write`.*stack trace at SIGSEGV:\n  #0 ");
  EXPECT_EQ(recorded(), " to_shop SIGSEGV write\n");
}

TEST_F(CrashHandler, PutsAnAbortDownToo) {
  EXPECT_DEATH(die_as("to_shop", [] { ::abort(); }), "");
  EXPECT_EQ(recorded(), " to_shop SIGABRT write\n");
}

TEST_F(CrashHandler, HasAStackWhereTheThreadHasNone) {
  const auto overflow = [] {
    volatile int bottom = 0;
    (void)recurse(&bottom);
  };
  EXPECT_DEATH(die_as("to_shop", overflow), "stack trace at SIGSEGV:\n  #0 ");
  EXPECT_EQ(recorded(), " to_shop SIGSEGV write\n");
}

TEST_F(CrashHandler, PutsACrashOfAThreadDownToWhoMadeIt) {
  const auto elsewhere = [] { std::thread(write_to_nowhere).join(); };
  EXPECT_DEATH(die_as("to_shop_of_long_name", elsewhere), "");
  EXPECT_EQ(recorded(), " to_shop_of_long_name SIGSEGV thread\n");
}

TEST_F(CrashHandler, BlamesNobodyForAThreadThatCouldBeOfTwo) {
  const auto elsewhere = [] { std::thread(write_to_nowhere).join(); };
  const auto die = [&] {
    std::thread([] { const Blame other("to_shop_of_long_ago"); }).join();
    die_as("to_shop_of_long_name", elsewhere);
  };
  EXPECT_DEATH(die(), "");
  EXPECT_EQ(recorded(), "");
}

TEST_F(CrashHandler, BlamesNobodyForAThreadWithANameOfItsOwn) {
  const auto elsewhere = [] {
    std::thread([] {
      ::pthread_setname_np(::pthread_self(), "library");
      write_to_nowhere();
    }).join();
  };
  EXPECT_DEATH(die_as("to_shop", elsewhere), "");
  EXPECT_EQ(recorded(), "");
}

}  // namespace
}  // namespace sluice::crash
