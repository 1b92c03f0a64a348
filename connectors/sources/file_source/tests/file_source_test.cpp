// SPDX-License-Identifier: Apache-2.0
#include "file_source.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <iterator>
#include <thread>

#include <sluice/testing/conformance.hpp>

#include "fingerprint.hpp"
#include "source_fixture.hpp"

namespace sluice::file_source {
namespace {

using FileSourceLines = FileSourceTest;
using FileSourceHost = FileSourceTest;

TEST_F(FileSourceLines, HoldsAPartialLastLineUntilItsEndComes) {
  folder_.append("app.log", "one\ntwo\nthr");
  start_on("app.log");
  EXPECT_EQ(payloads(take_and_ack()), (Lines{"one", "two"}));
  expect_nothing();
  folder_.append("app.log", "ee\n");
  EXPECT_EQ(payloads(take_and_ack()), (Lines{"three"}));
}

TEST_F(FileSourceLines, TakesBothLineEndsAndEmptyLines) {
  folder_.append("app.log", "unix\ndos\r\n\n\r\na\rb\n");
  start_on("app.log");
  EXPECT_EQ(payloads(take_and_ack()), (Lines{"unix", "dos", "", "", "a\rb"}));
}

TEST_F(FileSourceLines, NamesFileAndFormat) {
  folder_.append("app.log", "text\n\xff\xfe\n");
  start_on("app.log");
  const PollReport report = take_and_ack();
  ASSERT_EQ(report.records.size(), 2u);
  EXPECT_EQ(report.records[0].format, Format::kText);
  EXPECT_EQ(report.records[1].format, Format::kRaw);
  EXPECT_EQ(report.records[0].headers, (std::vector<std::pair<std::string, std::string>>{{"file.path", folder_.file("app.log")}}));
  EXPECT_EQ(report.records[0].key, report.records[1].key);
  EXPECT_EQ(report.records[0].partition, report.records[1].partition);
}

TEST_F(FileSourceLines, OnePollHasFilesOfOnePartition) {
  for (int i = 0; i < 40; ++i) folder_.append(std::to_string(i) + ".log", "1\n2\n");
  start_on("*.log");
  std::set<std::int32_t> partitions;
  for (std::size_t records = 0; records < 80;) {
    const PollReport report = take_and_ack();
    ASSERT_TRUE(partitions.insert(report.records.at(0).partition).second);
    for (const testing::TakenRecord& record : report.records) EXPECT_EQ(record.partition, report.records.front().partition);
    records += report.records.size();
  }
}

TEST_F(FileSourceLines, TakesTurnsBetweenFiles) {
  folder_.append("a.log", "a1\na2\na3\n");
  folder_.append("b.log", "b1\nb2\nb3\n");
  start_on("*.log");
  Lines firsts;
  for (int i = 0; i < 4; ++i) firsts.push_back(payloads(take_and_ack(1)).front().substr(0, 1));
  // Whichever is first: their order is that of their inodes.
  EXPECT_NE(firsts[0], firsts[1]);
  EXPECT_EQ(firsts, (Lines{firsts[0], firsts[1], firsts[0], firsts[1]}));
}

TEST_F(FileSourceLines, LongLineIsCutWithItsFullLength) {
  folder_.append("app.log", "short\n" + std::string(400'000, 'x') + "\nafter\n");
  start_on("app.log", R"(, "max_line_bytes": "100B")");
  EXPECT_EQ(payloads(take_and_ack(1)), (Lines{"short"}));
  const PollReport cut = take_and_ack(1);
  EXPECT_EQ(payloads(cut), (Lines{std::string(100, 'x')}));
  EXPECT_EQ(cut.records.front().headers.back(), (std::pair<std::string, std::string>{"file.line_bytes", "400000"}));
  EXPECT_EQ(payloads(take_and_ack()), (Lines{"after"}));
  EXPECT_EQ(host().metric("cut_lines_total"), 1);
  restart();
  expect_nothing();
}

TEST_F(FileSourceLines, LineOfExactlyTheLimitIsWhole) {
  const std::string longest(300'000, 'y');
  folder_.append("app.log", longest + "\r\n" + longest + "z\n");
  start_on("app.log", R"(, "max_line_bytes": "300000B", "long_line": "skip")");
  const PollReport report = source().poll({.max_bytes = 1 << 20, .max_record_bytes = 1 << 20, .wait = Duration(5000)});
  EXPECT_EQ(payloads(report), (Lines{longest}));
  ASSERT_FALSE(source().ack());
  expect_nothing();
  EXPECT_EQ(host().metric("skipped_lines_total"), 1);
}

TEST_F(FileSourceLines, UnfinishedLongLineIsHeldToo) {
  folder_.append("app.log", std::string(1000, 'x'));
  start_on("app.log", R"(, "max_line_bytes": "100B")");
  expect_nothing();
  folder_.append("app.log", std::string(500, 'y'));
  expect_nothing();
  folder_.append("app.log", "\r\nnext\n");
  const PollReport cut = take_and_ack(1);
  EXPECT_EQ(cut.records.front().headers.back().second, "1500");
  EXPECT_EQ(payloads(take_and_ack()), (Lines{"next"}));
}

TEST_F(FileSourceLines, LongLineStopsIfItShall) {
  folder_.append("app.log", "ok\n" + std::string(200, 'x') + "\n");
  start_on("app.log", R"(, "max_line_bytes": "100B", "long_line": "stop")");
  EXPECT_EQ(payloads(take_and_ack()), (Lines{"ok"}));
  const PollReport report = source().poll();
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->code, "file.line_too_long");
  EXPECT_EQ(report.failure->scope, OutcomeScope::kConnector);
}

TEST_F(FileSourceHost, GoesOnAfterALineThatTheHostRefuses) {
  folder_.append("app.log", std::string(500, 'x') + "\nsmall\n" + std::string(500, 'y') + "\n");
  start_on("app.log");
  const PollReport report = source().poll({.max_record_bytes = 200, .wait = Duration(5000)});
  EXPECT_EQ(payloads(report), (Lines{"small"}));
  EXPECT_EQ(report.too_large, 2u);
  ASSERT_FALSE(source().ack());
  folder_.append("app.log", std::string(500, 'z') + "\n");
  EXPECT_EQ(source().poll({.max_record_bytes = 200, .wait = Duration(5000)}).too_large, 1u);
  ASSERT_EQ(source().batches_in_flight(), 1u);
  ASSERT_FALSE(source().ack());
  expect_nothing();
}

TEST_F(FileSourceHost, HandsOutAgainWhatTheHostRefusedAndCouldNotBury) {
  folder_.append("app.log", std::string(500, 'x') + "\n" + std::string(500, 'y') + "\n");
  start_on("app.log");
  const testing::PollLimits limits{.max_record_bytes = 200, .wait = Duration(5000)};
  EXPECT_EQ(source().poll(limits).too_large, 2u);
  // The dead letters did not get into the log.
  ASSERT_EQ(source().batches_in_flight(), 1u);
  ASSERT_FALSE(source().nack());
  EXPECT_EQ(source().poll(limits).too_large, 2u);
  ASSERT_FALSE(source().ack());
  expect_nothing();
}

TEST_F(FileSourceHost, NackHandsOutTheSameAgain) {
  folder_.append("app.log", "1\n2\n3\n");
  start_on("app.log");
  EXPECT_EQ(payloads(take(2)), (Lines{"1", "2"}));
  ASSERT_FALSE(source().nack());
  EXPECT_EQ(payloads(take(2)), (Lines{"1", "2"}));
  ASSERT_FALSE(source().ack());
  EXPECT_EQ(payloads(take_and_ack()), (Lines{"3"}));
}

TEST_F(FileSourceHost, ContinuesBehindTheStoredState) {
  folder_.append("app.log", "1\n2\n3\n4\n");
  start_on("app.log");
  EXPECT_EQ(payloads(take_and_ack(2)), (Lines{"1", "2"}));
  EXPECT_EQ(payloads(take(1)), (Lines{"3"}));  // killed before its result
  restart();
  EXPECT_EQ(payloads(take_and_ack()), (Lines{"3", "4"}));
  restart();
  expect_nothing();
}

TEST_F(FileSourceHost, RespectsMaxBytes) {
  folder_.append("app.log", std::string(60, 'a') + "\n" + std::string(60, 'b') + "\n");
  start_on("app.log");
  EXPECT_EQ(payloads(source().poll({.max_bytes = 50, .wait = Duration(5000)})), (Lines{std::string(60, 'a')}));
  ASSERT_FALSE(source().ack());
  EXPECT_EQ(payloads(take_and_ack()), (Lines{std::string(60, 'b')}));
}

TEST_F(FileSourceHost, WakesWhenAFileAppears) {
  start_on("*.log");
  expect_nothing();
  std::thread writer([&] { folder_.append("new.log", "hello\n"); });
  EXPECT_EQ(payloads(take_and_ack()), (Lines{"hello"}));
  writer.join();
}

TEST_F(FileSourceHost, CancelEndsAWaitingPoll) {
  start_on("*.log");
  std::thread host([&] { source().cancel(); });
  const PollReport report = source().poll({.wait = Duration(60'000)});
  host.join();
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->outcome_class, OutcomeClass::kCancelled);
}

TEST(FileSource, RefusesARelativePath) {
  testing::SourceOf<FileSource> source;
  const std::optional<Outcome> failure = source->open(R"({"paths": ["/ok", "app.log"]})");
  ASSERT_TRUE(failure);
  EXPECT_EQ(failure->outcome_class, OutcomeClass::kInvalidConfig);
  EXPECT_EQ(failure->pointer, "/paths/1");
}

TEST(FileSource, CorruptStateIsAnErrorNotAFreshStart) {
  testing::SourceOf<FileSource> source;
  const std::optional<Outcome> failure = source->open(R"({"paths": ["/nowhere/*.log"]})", "garbage");
  ASSERT_TRUE(failure);
  EXPECT_EQ(failure->outcome_class, OutcomeClass::kFatal);
  EXPECT_EQ(failure->code, "file.corrupt_state");
}

using FileSourceFolders = FileSourceTest;
constexpr const char* kSplit = ", \"split_by_folder\": true";

TEST_F(FileSourceFolders, GoOnWhereAllFilesTogetherWere) {
  for (const char* name : {"a[1]", "b"}) std::filesystem::create_directory(folder_.file(name));
  folder_.append("a[1]/x.log", "a1\na2\n");
  folder_.append("b/x.log", "b1\n");
  start_on("*/*.log");
  EXPECT_EQ(drain().size(), 3u);
  folder_.append("a[1]/x.log", "a3\n");
  folder_.append("b/x.log", "b2\n");
  start_on("*/*.log", kSplit);
  EXPECT_EQ(source().splits(), (std::vector<std::string>{folder_.file("a[1]"), folder_.file("b")}));
  EXPECT_EQ(drain(), (Lines{"a3", "b2"}));
  restart();
  expect_nothing();
}

TEST_F(FileSourceFolders, TellOfNewOnesAndReadWhatIsLeftOfOneThatIsGone) {
  manual_clock_ = true;
  std::filesystem::create_directory(folder_.file("a"));
  folder_.append("a/x.log", "a1\na2\n");
  start_on("*/*.log", kSplit);
  EXPECT_EQ(payloads(take_and_ack(1)), Lines{"a1"});
  std::filesystem::create_directory(folder_.file("b"));
  folder_.append("b/x.log", "b1\n");
  std::filesystem::remove_all(folder_.file("a"));
  host().advance(std::chrono::seconds(2));
  EXPECT_EQ(payloads(take_and_ack()), Lines{"a2"});
  expect_nothing();
  EXPECT_GT(host().split_changes(), 0u);
  EXPECT_FALSE(source().update_splits());
  EXPECT_EQ(source().splits(), (std::vector<std::string>{folder_.file("a"), folder_.file("b")}));
  EXPECT_EQ(drain(), Lines{"b1"});
  host().advance(std::chrono::minutes(1));
  expect_nothing();
  EXPECT_FALSE(source().update_splits());
  EXPECT_EQ(source().splits(), std::vector<std::string>{folder_.file("b")});
}

TEST_F(FileSourceFolders, AreThoseWithFiles) {
  for (const char* name : {"empty", "read", "rotated", "zipped"}) std::filesystem::create_directory(folder_.file(name));
  folder_.append("read/x.log", "1\n");
  folder_.append("rotated/x.log.1", "1\n");
  folder_.append("zipped/x.log.2.gz", "1\n");
  start_on("*/*.log", kSplit);
  EXPECT_EQ(source().splits(), (Lines{folder_.file("read"), folder_.file("rotated")}));
  folder_.remove("read/x.log");
  EXPECT_FALSE(source().update_splits());
  EXPECT_EQ(source().splits(), (Lines{folder_.file("read"), folder_.file("rotated")})) << "it is empty for a moment only";
}

TEST_F(FileSourceFolders, WithTwoNamesAreReadOnce) {
  std::filesystem::create_directory(folder_.file("v1"));
  std::filesystem::create_directory_symlink("v1", folder_.file("current"));
  folder_.append("v1/x.log", "1\n2\n");
  start_on("*/x.log", kSplit);
  EXPECT_EQ(source().splits(), Lines{folder_.file("v1")});
  EXPECT_EQ(drain(), (Lines{"1", "2"}));
}

TEST_F(FileSourceFolders, ReadAFileOnceThatHasNamesInSeveral) {
  for (const char* name : {"containers", "copies", "pods"}) std::filesystem::create_directory(folder_.file(name));
  folder_.append("containers/own.log", "own 1\n");
  folder_.append("copies/own.log", "copies 1\n");
  folder_.append("pods/x.log", "pods 1\n");
  std::filesystem::create_symlink("../pods/x.log", folder_.file("containers/x.log"));
  std::filesystem::create_hard_link(folder_.file("containers/own.log"), folder_.file("copies/linked.log"));
  start_on("*/*.log", kSplit);
  EXPECT_EQ(drain().size(), 3u);
  // Nor does it come again where it is left out when it was read with all others before.
  start_on("*/*.log");
  EXPECT_EQ(drain().size(), 3u);
  folder_.append("pods/x.log", "pods 2\n");
  folder_.append("containers/own.log", "own 2\n");
  start_on("*/*.log", kSplit);
  EXPECT_EQ(drain(), (Lines{"own 2", "pods 2"}));
}

TEST_F(FileSourceFolders, BeyondTheLimitAreToldAndTheOthersAreRead) {
  for (std::size_t i = 0; i <= SLUICE_SPLITS_MAX; ++i) {
    const std::string name = "f" + std::to_string(10'000 + i);
    std::filesystem::create_directory(folder_.file(name));
    folder_.append(name + "/x.log", name + '\n');
  }
  testing::SourceOf<FileSource> source;
  source->share_splits(0, SLUICE_SPLITS_MAX / 2);
  const std::optional<Outcome> failure = source->open("{\"paths\": [\"" + folder_.file("*/x.log") + "\"]" + kSplit + "}");
  ASSERT_FALSE(failure) << failure->text;
  EXPECT_EQ(source->splits(), (Lines{folder_.file("f10000"), folder_.file("f10512")}));
  ASSERT_EQ(source.host().logs().size(), 1u);
  EXPECT_NE(source.host().logs()[0].text.find("1025 folders have files"), std::string::npos) << source.host().logs()[0].text;
}

// The position is of another file system, which has no folder of this reader but is there.
TEST_F(FileSourceFolders, DoNotTakeAFileForOneOfAnotherFileSystem) {
  std::filesystem::create_directory(folder_.file("a"));
  folder_.append("a/x.log", "1\n2\n");
  FileStatus file;
  FileStatus elsewhere;
  ASSERT_TRUE(status_of_path(folder_.file("a/x.log"), file) && status_of_path("/proc", elsewhere));
  const FilePosition position{
      .id = {.device = elsewhere.id.device, .inode = file.id.inode}, .serial = 1, .point = make_point(2, "1\n", "1\n")};
  testing::SourceOf<FileSource> source;
  const std::optional<Outcome> failure = source->open("{\"paths\": [\"" + folder_.file("*/x.log") + "\", \"/proc/*.none\"]" + kSplit + "}",
                                                      encode_state({.next_serial = 2, .files = {position}}));
  ASSERT_FALSE(failure) << failure->text;
  EXPECT_EQ(payloads(source->poll()), (Lines{"1", "2"}));
}

TEST_F(FileSourceFolders, WakeTheHostForALineThatComesWhileTheyWait) {
  for (const char* name : {"a/x.log", "b/x.log"}) {
    std::filesystem::create_directory(folder_.file(name).substr(0, folder_.file(name).rfind('/')));
    folder_.append(name, "");
  }
  start_on("*/x.log", kSplit);
  std::thread writer([&] { folder_.append("b/x.log", "hello\n"); });
  const PollReport report = source().poll({.wait = Duration(60'000)});
  writer.join();
  EXPECT_TRUE(!report.records.empty() || host().wakes() > 0);
}

// Lines of a file. One that is too long is what it cannot read; a file that is there neither fails nor hangs.
class FileSourceSubject final
    : public testing::SourceSubjectOf<FileSource, testing::kNoFailures | testing::kNoHanging | testing::kNoSplits> {
 public:
  FileSourceSubject() {
    for (int i = 0; i < 23; ++i) rows_.push_back("row " + std::to_string(i));
    write();
  }
  [[nodiscard]] std::string config() const override {
    return "{\"paths\": [\"" + folder_.file("in.log") + R"("], "max_line_bytes": "10B", "long_line": "skip"})";
  }
  std::vector<std::string> rows() override { return rows_; }
  std::vector<testing::OlderState> older_states() override {
    return {{.version = 1, .bytes = version_1_state(folder_.file("in.log"), rows_[0] + "\n"), .rows = 1}};
  }
  void spoil(std::size_t row) override {
    rows_[row] += " is longer than any line may be";
    write();
  }

 private:
  void write() {
    std::string text;
    for (const std::string& row : rows_) text += row + '\n';
    folder_.write("in.log", text);
  }

  testing::TempFolder folder_;
  std::vector<std::string> rows_;
};
SLUICE_SOURCE_CONFORMANCE(FileSourceConformance, FileSourceSubject);

// The same with three folders that are read side by side.
class FolderSubject final
    : public testing::SourceSubjectOf<FileSource, testing::kNoFailures | testing::kNoHanging | testing::kNoUnreadable> {
 public:
  FolderSubject() {
    for (const char* name : {"a", "b", "c"}) {
      std::filesystem::create_directory(folder_.file(name));
      std::string text;
      for (int i = 0; i < 8; ++i) text += rows_.emplace_back(std::string(name) + " row " + std::to_string(i)) + '\n';
      folder_.write(std::string(name) + "/in.log", text);
    }
  }
  [[nodiscard]] std::string config() const override {
    return "{\"paths\": [\"" + folder_.file("*/in.log") + R"("], "split_by_folder": true})";
  }
  std::vector<std::string> rows() override { return rows_; }
  std::vector<testing::OlderState> older_states() override {
    return {{.version = 1, .bytes = version_1_state(folder_.file("a/in.log"), rows_[0] + "\n"), .rows = 1}};
  }

 private:
  testing::TempFolder folder_;
  std::vector<std::string> rows_;
};
SLUICE_SOURCE_CONFORMANCE(FolderConformance, FolderSubject);

}  // namespace
}  // namespace sluice::file_source
