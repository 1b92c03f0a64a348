// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <map>
#include <random>
#include <set>

#include "file_set.hpp"
#include "fingerprint.hpp"
#include "source_fixture.hpp"
#include "source_state.hpp"

namespace sluice::file_source {
namespace {

using FileSourceRotation = FileSourceTest;
using FileSourceTruncation = FileSourceTest;

TEST_F(FileSourceRotation, DrainsTheRenamedFileBeforeTheNewOneOfItsName) {
  folder_.append("app.log", "1\n2\n3\n");
  start_on("app.log");
  EXPECT_EQ(payloads(take_and_ack(1)), (Lines{"1"}));
  folder_.rename("app.log", "app.log.1");
  folder_.append("app.log", "4\n");
  folder_.append("app.log.1", "3b\n");
  EXPECT_EQ(drain(), (Lines{"2", "3", "3b", "4"}));
}

TEST_F(FileSourceRotation, DrainsADeletedFile) {
  folder_.append("app.log", "1\n2\n");
  start_on("app.log");
  EXPECT_EQ(payloads(take_and_ack(1)), (Lines{"1"}));
  folder_.remove("app.log");
  folder_.append("app.log", "3\n");
  EXPECT_EQ(drain(), (Lines{"2", "3"}));
}

TEST_F(FileSourceRotation, RenameUnderTheSamePatternReadsNothingTwice) {
  folder_.append("app.log", "1\n2\n3\n");
  start_on("app.log*");
  EXPECT_EQ(payloads(take_and_ack(1)), (Lines{"1"}));
  folder_.rename("app.log", "app.log.1");
  folder_.append("app.log", "4\n");
  EXPECT_EQ(drain(), (Lines{"2", "3", "4"}));
  folder_.rename("app.log.1", "app.log.2");
  folder_.rename("app.log", "app.log.1");
  folder_.append("app.log", "5\n");
  EXPECT_EQ(drain(), (Lines{"5"}));
}

TEST_F(FileSourceRotation, FindsAFileThatWasRenamedWhileNobodyLooked) {
  folder_.append("app.log", "1\n2\n3\n");
  start_on("app.log");
  EXPECT_EQ(payloads(take_and_ack(1)), (Lines{"1"}));
  folder_.rename("app.log", "app.log.1");
  folder_.append("app.log", "4\n");
  restart();
  EXPECT_EQ(drain(), (Lines{"2", "3", "4"}));
  restart();
  expect_nothing();
}

TEST_F(FileSourceRotation, DeliversTheUnfinishedLastLineOfARenamedFileAfterAWhile) {
  manual_clock_ = true;
  folder_.append("app.log", "1\nrest");
  start_on("app.log", R"(, "rotated_wait": "10s")");
  EXPECT_EQ(drain(), (Lines{"1"}));
  folder_.rename("app.log", "app.log.1");
  EXPECT_EQ(drain(), Lines{});
  host().advance(Duration(9'000));
  EXPECT_EQ(drain(), Lines{});
  folder_.append("app.log.1", " of");
  EXPECT_EQ(drain(), Lines{});
  host().advance(Duration(9'000));
  EXPECT_EQ(drain(), Lines{});
  host().advance(Duration(2'000));
  EXPECT_EQ(drain(), (Lines{"rest of"}));
}

TEST_F(FileSourceRotation, LetsGoOfARenamedFileAfterAWhile) {
  manual_clock_ = true;
  folder_.append("app.log", "1\n");
  start_on("app.log", R"(, "rotated_wait": "10s")");
  EXPECT_EQ(drain(), (Lines{"1"}));
  EXPECT_EQ(host().metric("open_files"), 1);
  folder_.rename("app.log", "app.log.1");
  EXPECT_EQ(drain(), Lines{});
  host().advance(Duration(11'000));
  EXPECT_EQ(drain(), Lines{});
  EXPECT_EQ(host().metric("open_files"), 0);
  // It comes back: it was read.
  folder_.rename("app.log.1", "app.log");
  EXPECT_EQ(drain(), Lines{});
  folder_.append("app.log", "2\n");
  EXPECT_EQ(drain(), (Lines{"2"}));
}

TEST_F(FileSourceRotation, ForgetsFilesThatAreGone) {
  manual_clock_ = true;
  start_on("*.log", R"(, "rotated_wait": "0s")");
  for (int i = 0; i < 50; ++i) {
    const std::string name = std::to_string(i) + ".log";
    folder_.append(name, name + "\n");
    EXPECT_EQ(drain(), (Lines{name}));
    folder_.remove(name);
    EXPECT_EQ(drain(), Lines{});
    host().advance(Duration(2'000));
    EXPECT_EQ(drain(), Lines{});
  }
  EXPECT_LE(decode_state(*source().stored_state()).files.size(), 33u);
}

TEST_F(FileSourceTruncation, CutFileStartsOverAsAnotherIdentity) {
  folder_.append("app.log", "old line 1\nold line 2\n");
  start_on("app.log");
  const PollReport before = take_and_ack();
  folder_.write("app.log", "new\n");
  const PollReport after = take_and_ack();
  EXPECT_EQ(payloads(after), (Lines{"new"}));
  EXPECT_NE(before.records.front().key, after.records.front().key);
}

TEST_F(FileSourceTruncation, RegrownFileIsFoundByItsContent) {
  folder_.append("app.log", "first\nsecond\n");
  start_on("app.log");
  EXPECT_EQ(drain(), (Lines{"first", "second"}));
  folder_.write("app.log", "other beginning, and longer than before\n");
  EXPECT_EQ(drain(), (Lines{"other beginning, and longer than before"}));
}

TEST_F(FileSourceTruncation, RegrownFileWithTheSameBannerIsFoundToo) {
  const std::string banner = "# " + std::string(3000, '=') + "\n";
  folder_.append("app.log", banner + "old 1\n");
  start_on("app.log");
  EXPECT_EQ(drain().size(), 2u);
  folder_.write("app.log", banner + "new 1\nnew 2\n");
  const Lines lines = drain();
  ASSERT_EQ(lines.size(), 3u);
  EXPECT_EQ(lines[1], "new 1");
}

TEST_F(FileSourceTruncation, RegrownWhileNobodyLooked) {
  folder_.append("app.log", "first\nsecond\n");
  start_on("app.log");
  EXPECT_EQ(drain(), (Lines{"first", "second"}));
  folder_.write("app.log", "FIRST\nsecond\nthird\n");
  restart();
  EXPECT_EQ(drain(), (Lines{"FIRST", "second", "third"}));
}

TEST_F(FileSourceTruncation, CutToNothingAndGrownAgain) {
  folder_.append("app.log", "1\n2\n");
  start_on("app.log");
  EXPECT_EQ(drain(), (Lines{"1", "2"}));
  folder_.write("app.log", "");
  EXPECT_EQ(drain(), Lines{});
  folder_.append("app.log", "1\n2\n3\n");
  EXPECT_EQ(drain(), (Lines{"1", "2", "3"}));
}

// Appends, rotates, kills, acknowledges and refuses at random. Every line comes once, in the order of its file.
class FileSourceModel : public FileSourceTest, public ::testing::WithParamInterface<std::uint32_t> {
 protected:
  void append_some() {
    const int name = pick(3);
    const int file = generation_[name] * 3 + name;
    std::string bytes = std::exchange(unfinished_[name], "");
    for (int i = pick(6); i >= 0; --i) {
      bytes +=
          std::to_string(file) + ":" + std::to_string(written_[file]++) + ":" + std::string(static_cast<std::size_t>(pick(40)), 'x') + "\n";
    }
    const auto held = static_cast<std::size_t>(pick(3));
    unfinished_[name] = bytes.substr(bytes.size() - held);
    folder_.append(file_name(name), bytes.substr(0, bytes.size() - held));
  }
  void rotate() {
    const int name = pick(3);
    if (!std::filesystem::exists(folder_.file(file_name(name)))) return;
    folder_.append(file_name(name), std::exchange(unfinished_[name], ""));
    folder_.rename(file_name(name), file_name(name) + "." + std::to_string(++rotations_));
    ++generation_[name];
  }
  void poll_once(bool killed) {
    const PollReport report = source().poll({.max_records = static_cast<std::uint32_t>(1 + pick(5))});
    ASSERT_FALSE(report.failure) << report.failure->text;
    if (report.records.empty() || killed) return;
    if (pick(5) == 0) {
      ASSERT_FALSE(source().nack());
      return;
    }
    ASSERT_FALSE(source().ack());
    for (const testing::TakenRecord& record : report.records) {
      ASSERT_EQ(record.partition, report.records.front().partition);
      const int file = std::stoi(*record.payload);
      const std::string expected = std::to_string(file) + ":" + std::to_string(delivered_[file]) + ":";
      ASSERT_EQ(record.payload->substr(0, expected.size()), expected);
      ++delivered_[file];
    }
  }
  [[nodiscard]] int pick(int below) { return std::uniform_int_distribution<int>(0, below - 1)(random_); }
  [[nodiscard]] static std::string file_name(int name) { return std::to_string(name) + ".log"; }

  std::mt19937 random_{GetParam()};
  std::map<int, int> generation_;  // of each name
  std::map<int, int> written_;     // lines of each file
  std::map<int, int> delivered_;
  std::map<int, std::string> unfinished_;
  int rotations_ = 0;
};

TEST_P(FileSourceModel, EveryLineOnceInOrder) {
  SCOPED_TRACE("seed " + std::to_string(GetParam()));
  start("{\"paths\": [\"" + folder_.file("*.log") + "\", \"" + folder_.file("*.log.*") + "\"]}");
  for (int step = 0; step < 400 && !HasFatalFailure(); ++step) {
    switch (pick(8)) {
      case 0:
      case 1:
        append_some();
        break;
      case 2:
        if (pick(4) == 0) rotate();
        break;
      case 3:
        if (pick(4) == 0) {
          poll_once(true);
          restart();
        }
        break;
      default:
        poll_once(false);
    }
  }
  for (int name = 0; name < 3; ++name) folder_.append(file_name(name), unfinished_[name]);
  for (int polls = 0; delivered_ != written_ && polls < 5000 && !HasFatalFailure(); ++polls) poll_once(false);
  EXPECT_EQ(delivered_, written_);
  expect_nothing();
}

INSTANTIATE_TEST_SUITE_P(Seeds, FileSourceModel, ::testing::Range(1u, 13u));

// Nobody else can open the file while this lives, not even root.
class Lease {
 public:
  explicit Lease(const std::string& path) : file_(::open(path.c_str(), O_RDWR | O_CLOEXEC)) {
    ::signal(SIGIO, SIG_IGN);  // how the kernel says that somebody tries
    EXPECT_EQ(::fcntl(file_.get(), F_SETLEASE, F_WRLCK), 0);
  }

 private:
  FileHandle file_;
};

TEST(FileSet, KeepsThePositionOfAFileThatCannotBeOpenedForAWhile) {
  const testing::TempFolder folder;
  SourceState state{.next_serial = 100, .files = {}};
  FileStatus status;
  for (const char* name : {"a.log", "b.log"}) {
    folder.append(name, "1\n2\n");
    ASSERT_TRUE(status_of_path(folder.file(name), status));
    state.files.push_back({.id = status.id, .serial = state.files.size() + 1, .point = make_point(2, "1\n", "1\n")});
  }
  // Newer ones, of files that are not here: with folders that are read by themselves, those of all others.
  for (std::uint64_t serial = 3; serial < 100; ++serial) {
    state.files.push_back({.id = {.device = status.id.device, .inode = 1'000'000'000'000 + serial}, .serial = serial, .point = {2}});
  }
  testing::SourceOf<FileSource> source;
  source.host().use_manual_clock();
  {
    const Lease lease(folder.file("b.log"));
    ASSERT_FALSE(source->open("{\"paths\": [\"" + folder.file("*.log") + "\"]}", encode_state(state)));
    EXPECT_EQ(source.host().metric("open_files"), 1);
    EXPECT_EQ(source.host().conditions().at(0).code, "file.unreadable");
  }
  source.host().advance(Duration(2'000));
  EXPECT_EQ(payloads(source->poll({.partitions = 1})), (Lines{"2", "2"}));
  EXPECT_TRUE(source.host().conditions().empty());
}

TEST(SourceState, RoundTrips) {
  const SourceState state{.next_serial = 7,
                          .files = {{.id = {1, 2}, .serial = 6, .point = {1ULL << 40, ~0ULL}, .family = 9, .was_active = true},
                                    {.id = {1, 3}, .serial = 1, .point = {5}}}};
  EXPECT_EQ(decode_state(encode_state(state)), state);
}

TEST(SourceState, RefusesWhatItDidNotWrite) {
  const SourceState state{.next_serial = 3, .files = {{.id = {1, 2}, .serial = 2, .point = {9}}}};
  const std::string good = encode_state(state);
  for (std::size_t length = 0; length < good.size(); ++length)
    EXPECT_THROW((void)decode_state(good.substr(0, length)), CorruptState) << length;
  EXPECT_THROW((void)decode_state(good + "x"), CorruptState);
  SourceState twice = state;
  twice.files.push_back(state.files.front());
  EXPECT_THROW((void)decode_state(encode_state(twice)), CorruptState);
  SourceState unborn = state;
  unborn.files.front().serial = 3;
  EXPECT_THROW((void)decode_state(encode_state(unborn)), CorruptState);
}

TEST_F(FileSourceRotation, ContinuesFromAVersion1State) {
  folder_.append("app.log.1", "GET / 200 5\nnext\n");
  const std::string state = version_1_state(folder_.file("app.log.1"), "GET / 200 5\n");
  ASSERT_TRUE(state.ends_with("\x74\x44\x25\x42\xd3\x40\xd4\x25")) << "the released fingerprint of that line";
  testing::SourceOf<FileSource> source;
  ASSERT_FALSE(source->open("{\"paths\": [\"" + folder_.file("app.log") + "\"]}", source->migrate_state(1, state).first.value()));
  const PollReport report = source->poll();
  ASSERT_EQ(payloads(report), Lines{"next"});
  EXPECT_TRUE(report.records[0].key->ends_with("-1"));
}

}  // namespace
}  // namespace sluice::file_source
