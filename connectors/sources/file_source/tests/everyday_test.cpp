// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <random>

#include <sluice/gzip.hpp>

#include "source_fixture.hpp"

namespace sluice::file_source {
namespace {

using std::string_literals::operator""s;

class FileSourceEveryday : public FileSourceTest {
 protected:
  FileSourceEveryday() { manual_clock_ = true; }

  Lines after(int seconds) {
    host().advance(std::chrono::seconds(seconds));
    return drain();
  }
  Lines codes() {
    Lines found;
    for (const Condition& condition : host().conditions()) found.push_back(condition.code);
    return found;
  }
  void copy_truncate(const std::string& copy) {
    folder_.write(copy, folder_.read("app.log"));
    folder_.write("app.log", "");
  }
  static Lines sorted(Lines lines) {
    std::sort(lines.begin(), lines.end());
    return lines;
  }
};

TEST_F(FileSourceEveryday, DeliversAPartialLineAfterTheWaitAndMarksItsRest) {
  folder_.append("app.log", "one\ntw");
  start_on("app.log");
  EXPECT_EQ(drain(), Lines{"one"});
  EXPECT_EQ(after(299), Lines{});
  EXPECT_EQ(codes(), Lines{"file.partial_line"});
  host().advance(Duration(1000));
  EXPECT_EQ(payloads(take()), Lines{"tw"});
  ASSERT_FALSE(source().nack());
  EXPECT_EQ(take_and_ack().records.at(0).headers.back().first, "file.partial");
  restart();
  folder_.append("app.log", "o\nthree");
  EXPECT_EQ(take_and_ack().records.at(0).headers.back().first, "file.continued");
  EXPECT_EQ(after(300), Lines{"three"});
  folder_.append("app.log", "\r\nfour\n");
  EXPECT_EQ(after(1), Lines{"four"});
  EXPECT_EQ(codes(), Lines{});
}

TEST_F(FileSourceEveryday, NeverHoldsAPartialLineUntilRotation) {
  folder_.append("app.log", "one");
  start_on("app.log*", R"(, "partial_line_wait": "never")");
  EXPECT_EQ(after(100'000), Lines{});
  folder_.rename("app.log", "app.log.1");
  EXPECT_EQ(drain(), Lines{});
  EXPECT_EQ(after(30), Lines{"one"});
}

TEST_F(FileSourceEveryday, FollowsAnIdleFileAfterItsRename) {
  folder_.append("app.log", "1\n");
  start_on("app.log");
  EXPECT_EQ(after(3600), Lines{"1"});
  folder_.rename("app.log", "old");
  EXPECT_EQ(after(3600), Lines{});
  folder_.append("old", "2\n");
  EXPECT_EQ(drain(), Lines{"2"});
}

TEST_F(FileSourceEveryday, ReadsAGenerationThatCameAndWentBetweenPolls) {
  folder_.append("app.log.3", "before the first start\n");
  folder_.append("app.log", "1\n");
  start_on("app.log");
  EXPECT_EQ(drain(), Lines{"1"});
  folder_.rename("app.log", "app.log.2");
  const auto now = std::filesystem::last_write_time(folder_.file("app.log.2"));
  for (const int age : {2, 3})
    std::filesystem::last_write_time(folder_.file("app.log." + std::to_string(age)), now - std::chrono::hours(age));
  folder_.append("app.log.1", "2\n");
  folder_.append("app.log", "3\n");
  EXPECT_EQ(drain(), (Lines{"2", "3"}));
}

TEST_F(FileSourceEveryday, KeepsTheEncodingAcrossARestart) {
  folder_.append("wide.log", "\xFF\xFEx\0\r\0\n\0y"s);
  folder_.append("latin.log", "\xE9\n");
  start_on("*.log", R"(, "encoding": "latin1")");
  EXPECT_EQ(sorted(drain()), (Lines{"x", "\u00E9"}));
  restart();
  expect_nothing();
  folder_.append("wide.log", "\0\n\0"s);
  EXPECT_EQ(drain(), Lines{"y"});
}

TEST_F(FileSourceEveryday, SkipsAHugeHole) {
  folder_.write("app.log", "");
  std::filesystem::resize_file(folder_.file("app.log"), (5ULL << 30) + 77);
  folder_.append("app.log", "one\n");
  start_on("app.log");
  EXPECT_EQ(drain(), Lines{"one"});
  restart();
  expect_nothing();
}

TEST_F(FileSourceEveryday, StartsAtTheEndOnlyOnce) {
  folder_.append("app.log", "old\nha");
  start_on("*.log", R"(, "start_at": "end")");
  EXPECT_EQ(drain(), Lines{});
  folder_.append("app.log", "lf\n");
  folder_.append("new.log", "new\n");
  restart();
  EXPECT_EQ(sorted(drain()), (Lines{"half", "new"}));
}

TEST_F(FileSourceEveryday, ExpandsGlobsAndExclusions) {
  for (const char* name : {"x/y", "x/old", ".hidden"}) std::filesystem::create_directories(folder_.file(name));
  std::filesystem::create_directory_symlink("..", folder_.file("x/loop"));
  for (const char* name : {"a.log", "x/b.txt", "x/y/c.out", "x/d.csv", "x/old/e.log", ".hidden/f.log", "x/g.log"})
    folder_.append(name, name + "\n"s);
  start_on("**/*.{log,{txt,out}}", R"(, "exclude": ["old/**", "{g,h}.*"], "split_by_folder": true)");
  EXPECT_EQ(sorted(drain()), (Lines{"a.log", "x/b.txt", "x/y/c.out"}));
}

TEST_F(FileSourceEveryday, FollowsClosedFilesThroughRotation) {
  for (const char* name : {"a", "b", "c"}) folder_.append(name + ".log"s, name + "1\n"s);
  start_on("*.log", R"(, "max_files": 1)");
  EXPECT_EQ(drain().size(), 3U);
  for (const std::string name : {"a", "b", "c"}) {
    folder_.append(name + ".log", name + "2\n");
    folder_.rename(name + ".log", name + ".log.1");
    folder_.append(name + ".log", name + "3\n");
  }
  Lines by_file(3);
  for (const std::string& line : after(1)) by_file.at(line[0] - 'a') += line;
  EXPECT_EQ(by_file, (Lines{"a2a3", "b2b3", "c2c3"}));
  EXPECT_EQ(after(1), Lines{});
  EXPECT_EQ(host().metric("open_files"), 1);
}

TEST_F(FileSourceEveryday, RecoversUnreadLinesFromAnUnmatchedCopy) {
  folder_.append("app.log", "1\n");
  start_on("app.log");
  EXPECT_EQ(drain(), Lines{"1"});
  folder_.append("app.log", "2\n");
  copy_truncate("app.log-20300102");
  folder_.append("app.log", "3\n");
  EXPECT_EQ(drain(), (Lines{"2", "3"}));
}

TEST_F(FileSourceEveryday, IgnoresACopyThatIsBehindTheReader) {
  folder_.append("app.log", "1\n2\n");
  start_on("app.log*");
  EXPECT_EQ(drain().size(), 2U);
  folder_.write("app.log.1", "1\n");
  folder_.write("app.log", "");
  EXPECT_EQ(drain(), Lines{});
  restart();
  EXPECT_EQ(drain(), Lines{});
}

TEST_F(FileSourceEveryday, ReadsEqualFilesThatAreNotRotations) {
  for (const char* name : {"a.log", "b.log", "part-1", "part-2"}) folder_.append(name, "same\n");
  start_on("*");
  EXPECT_EQ(drain().size(), 4U);
}

TEST_F(FileSourceEveryday, ReadsGzipOnlyOnRequestAndOnce) {
  const std::string packed = gzip_compress("1\n2\n3");
  folder_.append("data", packed.substr(0, 15));
  start_on("*");
  EXPECT_EQ(drain(), Lines{});
  EXPECT_EQ(codes(), Lines{"file.compressed"});
  start_on("*", R"(, "gzip": true)");
  EXPECT_EQ(codes(), Lines{"file.bad_gzip"});
  folder_.append("data", packed.substr(15));
  host().advance(Duration(1000));
  EXPECT_EQ(payloads(take_and_ack(1)), Lines{"1"});
  restart();
  EXPECT_EQ(drain(), (Lines{"2", "3"}));
  restart();
  EXPECT_EQ(drain(), Lines{});
  folder_.append("data", gzip_compress("\n4\n"));
  EXPECT_EQ(after(1), Lines{"4"});
}

TEST_F(FileSourceEveryday, WarnsOfSinkOutputAndSkipsItsPosition) {
  folder_.append("out", "line\n");
  folder_.append("out.position", "{\"version\":1}\n");
  start_on("*");
  EXPECT_EQ(drain(), Lines{"line"});
  EXPECT_EQ(codes(), Lines{"file.sink_output"});
}

TEST_F(FileSourceEveryday, LimitsAndTimesOutMultilineRecords) {
  folder_.append("app.log", "a\n 1\n 2\nb\n 3\n");
  start_on("app.log", R"(, "multiline": {"continue_pattern": "^\\s", "max_lines": 2})");
  EXPECT_EQ(drain(), (Lines{"a\n 1", " 2"}));
  EXPECT_EQ(after(5), Lines{"b\n 3"});
}

TEST_F(FileSourceEveryday, KeepsMultilineRecordsWholeThroughRejectionsAndRestarts) {
  const char* given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t seed = given != nullptr ? std::stoull(given) : 1;
  SCOPED_TRACE("SLUICE_TEST_SEED=" + std::to_string(seed));
  std::mt19937_64 random(seed);
  Lines wanted;
  std::string text;
  for (int i = 0; i < 200; ++i) {
    std::string& record = wanted.emplace_back(std::to_string(i) + std::string(random() % 8000, 'h'));
    for (auto lines = random() % 4; lines > 0; --lines) record += "\n" + std::string(random() % 8000, 't');
    text += record + "\n";
  }
  start_on("app.log", R"(, "multiline": {"start_pattern": "^\\d"})");
  Lines got;
  const auto keep = [&](const Lines& lines) { got.insert(got.end(), lines.begin(), lines.end()); };
  for (std::size_t at = 0, size = 0; at < text.size(); at += size) {
    size = random() % 90'000;
    folder_.append("app.log", text.substr(at, size));
    const std::vector<Lines> batches{payloads(source().poll({.max_records = 2})), payloads(source().poll({.max_records = 5}))};
    for (const Lines& batch : batches) {
      if (batch.empty() || source().batches_in_flight() == 0) continue;
      const bool accepted = random() % 4 != 0;
      ASSERT_FALSE(accepted ? source().ack() : source().nack());
      if (accepted) keep(batch);
    }
    if (random() % 5 == 0) restart();
  }
  keep(drain());
  keep(after(5));
  EXPECT_TRUE(got == wanted);
}

TEST(FileSourceConfig, RejectsBadValuesWithoutIo) {
  for (const char* setting :
       {R"("encoding": "klingon")", R"("array_field": "a")", R"("format": "csv", "csv": {"escape": "ab"})",
        R"("partial_line_wait": "soon")", R"("multiline": {"start_pattern": "["})",
        R"("multiline": {"start_pattern": "a", "continue_pattern": "b"})", R"("start_at": "end", "split_by_folder": true)",
        R"("exclude": ["{a,b,c,d}{a,b,c,d}{a,b,c,d}{a,b,c,d}{a,b}"])"}) {
    EXPECT_THROW((void)parse_config<FileSourceConfig>(R"({"paths": ["/a"], )"s + setting + "}"), ConfigError) << setting;
  }
}

}  // namespace

}  // namespace sluice::file_source
