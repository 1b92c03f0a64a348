// SPDX-License-Identifier: Apache-2.0
// Rotation of a log whose rotated files `paths` does not match.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <random>
#include <sstream>
#include <thread>
#include <tuple>

#include <sluice/gzip.hpp>

#include "source_fixture.hpp"

namespace sluice::file_source {
namespace {

// Parameters: the logrotate method, the first compressed generation (0 for none) and the seed, to which --gtest_random_seed is added.
class GenerationModel : public FileSourceTest, public ::testing::WithParamInterface<std::tuple<std::string, int, int>> {
 protected:
  static std::string generation(int number) { return "app.log." + std::to_string(number); }
  bool exists(const std::string& name) { return std::filesystem::exists(folder_.file(name)); }

  // Waits for the file system's clock to advance.
  void tick() {
    const auto touch = [&] {
      folder_.append("clock", "x");
      return std::filesystem::last_write_time(folder_.file("clock"));
    };
    for (const auto before = touch(); touch() == before;) std::this_thread::yield();
  }
  void write() {
    tick();
    written_.push_back("line " + std::to_string(written_.size()));
    folder_.append("app.log", written_.back() + "\n");
  }
  void rotate() {
    if (!exists("app.log")) return;
    for (int number = ++rotations_; number > 0; --number) {
      for (const char* suffix : {"", ".gz"}) {
        if (exists(generation(number) + suffix)) folder_.rename(generation(number) + suffix, generation(number + 1) + suffix);
      }
    }
    const std::string& method = std::get<0>(GetParam());
    if (method == "copytruncate") {
      std::filesystem::copy_file(folder_.file("app.log"), folder_.file(generation(1)));
    } else {
      folder_.rename("app.log", generation(1));
    }
    if (method != "nocreate") folder_.write("app.log", "");
    const std::string input = generation(std::get<1>(GetParam()));
    if (!exists(input)) return;
    std::ostringstream text;
    text << std::ifstream(folder_.file(input)).rdbuf();
    folder_.write(input + ".gz", gzip_compress(text.str()));
    std::filesystem::last_write_time(folder_.file(input + ".gz"), std::filesystem::last_write_time(folder_.file(input)));
    folder_.remove(input);
  }
  void read(Duration after = Duration(1'500)) {
    host().advance(after);
    for (const std::string& line : drain()) delivered_.push_back(line);
  }
  bool warns() {
    const auto conditions = host().conditions();
    return std::any_of(conditions.begin(), conditions.end(), [](const auto& one) { return one.code == "file.unread_archive"; });
  }

  // Between two reads the source is paused, or stopped if a restart follows.
  void run(bool gzip) {
    const int seed = std::get<2>(GetParam()) + GTEST_FLAG_GET(random_seed);
    std::mt19937 random(static_cast<std::uint32_t>(seed));
    steps_ = "seed " + std::to_string(seed) + ":";
    manual_clock_ = true;
    folder_.write(generation(1), "from before the first start\n");
    folder_.write("app.log", "");
    start_on("*.log", gzip ? R"(, "gzip": true)" : "");
    read();
    for (int round = 0; round < 12; ++round) {
      for (auto changes = random() % 6; changes > 0; --changes) {
        const bool writes = random() % 2 == 0;
        steps_ += writes ? " write" : " rotate";
        writes ? write() : rotate();
      }
      if (random() % 2 == 0) {
        steps_ += " restart";
        restart();
      }
      steps_ += " read";
      read();
      read(Duration(random() % 2 == 0 ? 1'500 : 60'000));
      if (gzip) {
        ASSERT_EQ(delivered_, written_) << steps_;
      }
      ASSERT_EQ(warns(), delivered_ != written_) << steps_;
    }
  }

  Lines written_;
  Lines delivered_;
  std::string steps_;
  int rotations_ = 0;
};

TEST_P(GenerationModel, ReadsEveryLineOnceInOrder) {
  run(/*gzip=*/true);
}

TEST_P(GenerationModel, WarnsExactlyWhenLinesAreMissingAndGzipRecoversThem) {
  ASSERT_NO_FATAL_FAILURE(run(/*gzip=*/false));
  start_on("*.log", R"(, "gzip": true)");
  read();
  std::sort(written_.begin(), written_.end());
  std::sort(delivered_.begin(), delivered_.end());
  EXPECT_EQ(delivered_, written_) << steps_;
  EXPECT_FALSE(warns());
}

INSTANTIATE_TEST_SUITE_P(Seeds, GenerationModel,
                         ::testing::Combine(::testing::Values("create", "nocreate", "copytruncate"), ::testing::Range(0, 3),
                                            ::testing::Range(0, 3)));

}  // namespace
}  // namespace sluice::file_source
