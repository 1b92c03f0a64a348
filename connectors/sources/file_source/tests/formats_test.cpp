// SPDX-License-Identifier: Apache-2.0
// Avro, JSON, container logs and binary content in files that grow, rotate and are resumed.
#include <gmock/gmock.h>

#include <filesystem>

#include <sluice/gzip.hpp>

#include "samples.hpp"
#include "source_fixture.hpp"

namespace sluice::file_source {
namespace {

class FileSourceFormats : public FileSourceTest {
 protected:
  FileSourceFormats() { manual_clock_ = true; }

  Lines after(int seconds) {
    host().advance(std::chrono::seconds(seconds));
    return drain();
  }
  std::string problems() {
    EXPECT_EQ(after(2), Lines{});
    std::string all;
    for (const Condition& condition : host().conditions()) all += condition.code + ": " + condition.text + "\n";
    return all;
  }
  void rotate() { std::filesystem::rename(folder_.file("0.log"), folder_.file("0.log.20240301-120000")); }
};

TEST_F(FileSourceFormats, ResumeAndWaitInsideAnAvroBlockOrAnArray) {
  const std::string avro = avro_header() + avro_block({1, 2, 3}) + avro_block({4, 5});
  for (const auto& [name, content] : {std::pair<std::string, std::string>{"avro", avro}, {"json", "[\n1,\n2,\n3,\n4,5]"}}) {
    folder_.write(name, content.substr(0, 1));
    start_on(name);
    EXPECT_EQ(drain(), Lines{});
    folder_.append(name, content.substr(1, content.size() - 4));
    EXPECT_EQ(payloads(take_and_ack(1)), Lines{"1"});
    EXPECT_EQ(payloads(take(1)), Lines{"2"});
    ASSERT_FALSE(source().nack());
    EXPECT_EQ(payloads(take_and_ack(1)), Lines{"2"});
    restart();
    EXPECT_EQ(drain(), Lines{"3"});
    EXPECT_THAT(problems(), ::testing::HasSubstr("file.partial_line"));
    EXPECT_EQ(after(400), Lines{});
    EXPECT_THAT(problems(), ::testing::HasSubstr("truncated"));
    folder_.append(name, content.substr(content.size() - 3));
    EXPECT_EQ(after(2), (Lines{"4", "5"}));
    restart();
    EXPECT_EQ(problems(), "");
  }
}

TEST_F(FileSourceFormats, LargeCompressedFilesResume) {
  Lines wanted;
  std::string json = "[\n";
  std::vector<std::uint64_t> numbers;
  for (std::uint64_t i = 0; i < 9000; ++i) {
    numbers.push_back(i << 49);
    wanted.push_back(std::to_string(numbers.back()));
    json += (i > 0 ? ",\n" : "") + wanted.back();
  }
  for (const auto& [name, content] : {std::pair{"a.gz", json + "]"}, {"b.gz", avro_header() + avro_block(numbers)}}) {
    folder_.write(name, gzip_compress(content));
    start_on(name, R"(, "compression": "auto")");
    Lines got;
    while (got.size() < wanted.size() && !HasFailure()) {
      for (std::string& line : payloads(take_and_ack(2000))) got.push_back(std::move(line));
      restart();
    }
    EXPECT_TRUE(got == wanted);
    expect_nothing();
  }
}

TEST_F(FileSourceFormats, LatestStartsAfterTheLastWholeRecord) {
  const std::string block = avro_block({2});
  folder_.write("a", avro_header() + avro_block({1}) + block.substr(0, 5));
  folder_.write("b", "[\n1,\n");
  start_on("*", R"(, "start_from": "latest")");
  EXPECT_EQ(drain(), Lines{});
  folder_.append("a", block.substr(5));
  folder_.append("b", "2]");
  restart();
  EXPECT_EQ(drain(), (Lines{"2", "2"}));
}

TEST_F(FileSourceFormats, ReadsAJsonArrayAfterAHole) {
  folder_.write("a", std::string(20, '\0') + "[\n2.5,\ntrue\n]\n");
  start_on("a");
  EXPECT_EQ(drain(), (Lines{"2.5", "true"}));
  restart();
  expect_nothing();
}

TEST_F(FileSourceFormats, ABinaryFileIsNamedUntilItIsRemoved) {
  folder_.write("a.parquet", "");
  folder_.write("b.log", "one\n");
  start_on("*");
  EXPECT_EQ(drain(), Lines{"one"});
  folder_.append("a.parquet", "PAR1\x15\x04\nrows\n");
  folder_.append("b.log", "two\n");
  EXPECT_EQ(after(2), Lines{"two"});
  EXPECT_THAT(problems(), ::testing::HasSubstr("a.parquet as Parquet: it has no Parquet footer"));
  restart();
  EXPECT_EQ(drain(), Lines{});
  EXPECT_THAT(problems(), ::testing::HasSubstr("file.unreadable"));
  std::filesystem::remove(folder_.file("a.parquet"));
  EXPECT_EQ(problems(), "");
}

TEST_F(FileSourceFormats, AJsonFileThatIsLoadedAgainRepeatsNothing) {
  folder_.write("a.json", "{\"f\": 1}\n{\"f\": 2}\n");
  start_on("a.json", R"(, "format": "json_values")");
  EXPECT_EQ(drain(), (Lines{R"({"f":1})", R"({"f":2})"}));
  folder_.write("a.json", "{\"f\": 1}\n{\"f\": 2}\n{\"f\": 3}\n");
  restart();
  EXPECT_EQ(drain(), Lines{R"({"f":3})"});
}

TEST_F(FileSourceFormats, ALogThatStartsWithJsonIsTailedAsLines) {
  folder_.write("a.log", "{\n  \"port\": 80\n}\n");
  start_on("a.log");
  EXPECT_EQ(drain(), Lines{R"({"port":80})"});
  folder_.append("a.log", "started\n");
  EXPECT_EQ(after(1), Lines{"started"});
}

TEST_F(FileSourceFormats, DetectionCanBeTurnedOff) {
  folder_.write("a.json", "[\n1\n]\n");
  start_on("a.json", R"(, "detect_format": false)");
  EXPECT_EQ(drain(), (Lines{"[", "1", "]"}));
}

TEST_F(FileSourceFormats, AnUnfinishedMessageSurvivesARestartAndHoldsNothingElseBack) {
  folder_.write("0.log", text_of({cri("stdout P a"), cri("stderr F error")}));
  start_on("0.log");
  EXPECT_EQ(drain(), Lines{cri("stderr F error")});
  restart();
  EXPECT_EQ(drain(), Lines{});
  folder_.append("0.log", text_of({cri("stdout F b"), cri("stdout P exit")}));
  EXPECT_EQ(drain(), Lines{cri("stdout F ab")});
  EXPECT_EQ(after(400), Lines{cri("stdout P exit")});
  restart();
  EXPECT_EQ(after(400), Lines{});
}

TEST_F(FileSourceFormats, AMessageIsJoinedAcrossARotation) {
  folder_.write("0.log", text_of({cri("stdout F first"), cri("stdout P a"), cri("stderr P x")}));
  start_on("0.log");
  EXPECT_EQ(drain(), Lines{cri("stdout F first")});
  rotate();
  folder_.write("0.log", text_of({cri("stdout P b")}));
  EXPECT_EQ(after(2), Lines{});
  folder_.append("0.log", text_of({cri("stderr F y"), cri("stderr F z"), cri("stdout F c"), cri("stdout F next")}));
  EXPECT_EQ(payloads(take(3)).at(0), cri("stdout F abc"));
  ASSERT_FALSE(source().nack());
  EXPECT_EQ(payloads(take_and_ack(1)), Lines{cri("stdout F abc")});
  restart();
  EXPECT_EQ(drain(), (Lines{cri("stderr F xy"), cri("stderr F z"), cri("stdout F next")}));
  restart();
  EXPECT_EQ(after(400), Lines{});
}

TEST_F(FileSourceFormats, APartThatTheNextFileDoesNotCompleteIsDeliveredAfterRotatedWait) {
  folder_.write("0.log", text_of({docker(R"(first\n)"), docker("a")}));
  start_on("0.log", R"(, "format": "container")");
  EXPECT_EQ(drain(), Lines{docker(R"(first\n)")});
  rotate();
  folder_.write("0.log", text_of({docker(R"(error\n)", "stderr")}));
  EXPECT_EQ(after(2), Lines{});
  EXPECT_EQ(after(31), (Lines{docker("a"), docker(R"(error\n)", "stderr")}));
}

TEST_F(FileSourceFormats, ADockerLineIsJoinedAcrossARotationWhileTheSourceIsStopped) {
  const std::string part(16'384, 'x');
  folder_.write("0.log", text_of({docker(R"(first\n)")}));
  start_on("0.log");
  EXPECT_EQ(drain(), Lines{docker(R"(first\n)")});
  folder_.append("0.log", text_of({docker(part)}));
  rotate();
  folder_.write("0.log", text_of({docker(R"(end\n)"), docker(R"(next\n)")}));
  restart();
  EXPECT_EQ(drain(), (Lines{docker(part + R"(end\n)"), docker(R"(next\n)")}));
}

TEST_F(FileSourceFormats, MultilineSeesMessagesOfADetectedContainerLog) {
  folder_.write("a.log", text_of({cri("stderr F Error"), cri("stdout F one"), cri("stderr P  at"), cri("stderr F  a")}));
  start_on("a.log", R"(, "multiline": {"start_pattern": "^\\S", "unwrap_containers": true})");
  EXPECT_EQ(drain(), Lines{});
  EXPECT_EQ(after(6), (Lines{cri("stderr F Error\n at a"), cri("stdout F one")}));
}

TEST_F(FileSourceFormats, MultilineOtherwiseSeesMessagesOnlyWithTheContainerFormat) {
  const Lines lines{cri("stderr F Error"), cri("stderr F  at a")};
  folder_.write("a.log", text_of(lines));
  start_on("a.log", R"(, "multiline": {"start_pattern": "^\\S+ stderr F \\S"})");
  EXPECT_EQ(after(6), Lines{lines[0] + "\n" + lines[1]});
  folder_.write("b.log", text_of(lines));
  start_on("b.log", R"(, "format": "container", "multiline": {"start_pattern": "^\\S"})");
  EXPECT_EQ(drain(), Lines{});
  EXPECT_EQ(after(6), Lines{cri("stderr F Error\n at a")});
}

}  // namespace
}  // namespace sluice::file_source
