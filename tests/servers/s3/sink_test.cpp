// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>

#include "s3_sink.hpp"
#include "tests/servers/s3/test_bucket.hpp"

namespace sluice::s3 {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;
using Fault = TestBucket::Fault;

constexpr std::size_t kCompleteRequest = 3;  // after create, announce and one part

struct Subject : WithBucket<testing::SinkSubjectOf<S3Sink, testing::kNoRefusals>> {
  [[nodiscard]] std::string config() const override { return bucket.config(R"("format":"raw",)" + options); }
  void fail_store(std::size_t n) override { bucket.fail(n); }
  Lines stored() override {
    std::stringstream text;
    for (const ObjectInfo& object : bucket.client().list({.prefix = "data/"}).objects) {
      std::string body;
      while (body.size() < object.size) body += bucket.client().read(object, body.size());
      text << body;
    }
    Lines lines;
    for (std::string line; std::getline(text, line);) lines.push_back(line);
    return lines;
  }
  Lines keys(const std::string& prefix) {
    Lines found;
    for (const ObjectInfo& object : bucket.client().list({.prefix = prefix}).objects) found.push_back(object.key);
    return found;
  }
  // Starts a new instance with nothing committed, and returns the offset at which it resumes.
  std::uint64_t restart() {
    sink = &make();
    EXPECT_FALSE(sink->open(config()));
    return sink->assign({part}).resume_next.at(0);
  }
  std::optional<Outcome> store(const Lines& lines) const {
    sink->write(part, lines);
    return sink->flush();
  }

  std::string options = R"("path_template":"data")";
  testing::TestPartition part;
  testing::SinkDriver* sink = nullptr;
};
SLUICE_SINK_CONFORMANCE(S3SinkConformance, Subject);

struct S3SinkTest : ::testing::Test, Subject {};

TEST_F(S3SinkTest, ResumesExactlyAfterACrashAtEachRequest) {
  Lines expected;
  restart();
  for (std::size_t request = 0; request <= kCompleteRequest; ++request) {
    bucket.fail(request, Fault::kLostResponse);
    ASSERT_TRUE(store({"interrupted"}));
    if (request == kCompleteRequest) expected.emplace_back("interrupted");
    EXPECT_EQ(restart(), expected.size());
    ASSERT_FALSE(store({expected.emplace_back(std::to_string(request))}));
  }
  EXPECT_EQ(stored(), expected);
}

TEST_F(S3SinkTest, ADelayedCompletionHasNoEffectAfterRecovery) {
  restart();
  bucket.fail(kCompleteRequest);
  ASSERT_TRUE(store({"a"}));
  const testing::HttpSeen delayed = bucket.proxy().seen().back();
  ASSERT_EQ(restart(), 0U);
  ASSERT_FALSE(store({"a", "b"}));
  EXPECT_EQ(bucket.forward(delayed).status, 404);
  EXPECT_THAT(stored(), ElementsAre("a", "b"));
}

TEST_F(S3SinkTest, RetriesAFailedCompletionWithoutDuplicates) {
  restart();
  for (const Fault fault : {Fault::kLostResponse, Fault::kErrorWithStatus200}) {
    bucket.fail(kCompleteRequest, fault);
    ASSERT_TRUE(store({"a"}));
    ASSERT_FALSE(store({"b"}));
  }
  EXPECT_THAT(stored(), ElementsAre("a", "b", "a", "b"));
}

TEST_F(S3SinkTest, KeepsARecreatedTopicAndARestoredLogApart) {
  restart();
  ASSERT_FALSE(store({"first"}));
  for (std::uint64_t* identity : {&part.incarnation, &part.cluster_id_low}) {
    ++*identity;
    EXPECT_EQ(restart(), 0U);
    ASSERT_FALSE(store({"other"}));
  }
  EXPECT_THAT(stored(), ::testing::UnorderedElementsAre("first", "other", "other"));
}

TEST_F(S3SinkTest, RollsBySizeAndByPath) {
  options = R"("path_template":"data/{date}/{hour}","path_time":"origin","object_size":"1KiB","max_open_objects":1)";
  restart();
  sink->write(part, {{.payload = std::string(1024, 'x'), .origin_timestamp_us = 1},
                     {.payload = "a", .origin_timestamp_us = 2},
                     {.payload = "b", .origin_timestamp_us = 3'599'999'999},
                     {.payload = "c", .origin_timestamp_us = 3'600'000'000}});
  EXPECT_EQ(sink->durable_next(part), 3U);
  ASSERT_FALSE(sink->flush());
  EXPECT_THAT(keys("data/"),
              ElementsAre(StartsWith("data/1970-01-01/00/topic-0-"), HasSubstr("01-2.txt"), StartsWith("data/1970-01-01/01/")));
}

TEST_F(S3SinkTest, KeepsThePartsOfOneOffsetInOneObject) {
  options += R"(,"object_size":"1KiB")";
  restart();
  const std::string large(1024, 'x');
  sink->write(
      part,
      {{.payload = large, .offset = 0, .part_index = 0}, {.payload = "a", .offset = 0, .part_index = 1}, {.payload = "b", .offset = 1}});
  EXPECT_THAT(stored(), ElementsAre(large, "a"));
}

TEST_F(S3SinkTest, PutsARetriedDeadLetterUnderItsOriginalTopic) {
  options = R"("path_template":"data/{topic}")";
  restart();
  sink->write(part, {{.payload = "a"}, {.payload = "b", .origin = testing::TestPartition{.topic = "orders"}}, {.payload = "c"}});
  ASSERT_FALSE(sink->flush());
  EXPECT_THAT(keys("data/orders/"), ElementsAre(HasSubstr("01-1.txt")));
}

TEST_F(S3SinkTest, UploadsEarlyWhenTheBufferIsFull) {
  options += R"(,"buffer_size":"1KiB")";
  restart();
  sink->write(part, Lines(600, "a"));
  sink->write(part, Lines{"b"});
  EXPECT_EQ(stored(), Lines(600, "a"));
}

TEST_F(S3SinkTest, RejectsOnlyTheTombstone) {
  restart();
  const auto report = sink->write(part, {{.payload = "a"}, {.key = "deleted"}});
  ASSERT_EQ(report.failed.size(), 1U);
  EXPECT_EQ(report.failed[0].index, 1U);
  ASSERT_FALSE(store({"b"}));
  EXPECT_THAT(stored(), ElementsAre("a", "b"));
}

TEST_F(S3SinkTest, RejectsACorruptStateObject) {
  restart();
  ASSERT_FALSE(store({"a"}));
  ASSERT_FALSE(sink->revoke({part}));
  bucket.client().put(keys("_sluice/").at(0), "{");
  EXPECT_EQ(sink->assign({part}).failure.value_or(Outcome{}).code, "s3.corrupt_state");
}

testing::TestRecord keyed(const std::string& key, const std::string& payload) {
  return {.key = key, .payload = payload};
}

TEST_F(S3SinkTest, LateRecordsDoNotEndTheOtherHoursObject) {
  options = R"("path_template":"data/{hour}","path_time":"origin")";
  restart();
  for (std::int64_t i = 0; i < 40; ++i) sink->write(part, {{.payload = "a", .origin_timestamp_us = 1 + (i % 2 * 3'600'000'000)}});
  ASSERT_FALSE(sink->flush());
  EXPECT_THAT(keys("data/"), ElementsAre(HasSubstr("00-38.txt"), HasSubstr("01-39.txt")));
  EXPECT_EQ(stored().size(), 40U);
}

TEST_F(S3SinkTest, SeveralDirectoriesSurviveALostResponseToEachRequest) {
  options = R"("path_template":"data/{key}")";
  Lines expected;
  restart();
  for (const bool crash : {true, false}) {
    for (std::size_t request = 0; request < 7; ++request) {
      const std::uint64_t from = expected.size();
      std::vector<testing::TestRecord> records;
      for (const char* key : {"b", "a", "b", "a"}) records.push_back(keyed(key, expected.emplace_back(std::to_string(expected.size()))));
      sink->write(part, records);
      bucket.fail(request, Fault::kLostResponse);
      ASSERT_TRUE(sink->flush());
      if (crash && restart() == from) sink->write(part, records);
      ASSERT_FALSE(sink->flush());
    }
  }
  EXPECT_THAT(stored(), ::testing::UnorderedElementsAreArray(expected));
}

TEST_F(S3SinkTest, RemembersTheObjectsOfAnInterruptedUploadThroughASecondCrash) {
  options = R"("path_template":"data/{key}")";
  restart();
  sink->write(part, {keyed("a", "0"), keyed("b", "1"), keyed("b", "2"), keyed("a", "3")});
  bucket.fail(6);  // the completion of b
  ASSERT_TRUE(sink->flush());
  ASSERT_EQ(restart(), 0U);
  sink->write(part, {keyed("a", "0"), keyed("b", "1")});
  ASSERT_FALSE(sink->flush());
  ASSERT_EQ(restart(), 2U);
  // A changed transform sends offset 2 to the directory whose object spans it.
  sink->write(part, {keyed("a", "2"), keyed("a", "3"), keyed("a", "4")});
  ASSERT_FALSE(sink->flush());
  EXPECT_THAT(stored(), ElementsAre("0", "3", "2", "4", "1"));
}

TEST_F(S3SinkTest, StartsAgainWhenALifecycleRuleRemovesItsUploads) {
  options = R"("path_template":"data/{key}")";
  restart();
  sink->write(part, {keyed("a", "1"), keyed("b", "2"), keyed("c", "3")});
  bucket.fail(4);  // the first part
  ASSERT_TRUE(sink->flush());
  const auto state = Announcement::decode(*bucket.client().get(keys("_sluice/").at(0)));
  for (const AnnouncedObject& object : state->objects) bucket.client().abort_upload(object.upload);
  ASSERT_TRUE(sink->flush());
  ASSERT_FALSE(sink->flush());
  EXPECT_THAT(stored(), ElementsAre("1", "2", "3"));
}

TEST_F(S3SinkTest, BoundsTheOpenObjects) {
  options = R"("path_template":"data/{key}","max_open_objects":2)";
  restart();
  sink->write(part, {keyed("a", "1"), keyed("b", "2"), keyed("a", "3"), keyed("c", "4")});
  EXPECT_EQ(sink->durable_next(part), 3U);
  EXPECT_THAT(stored(), ElementsAre("1", "3", "2"));
}

TEST_F(S3SinkTest, ARecordCannotLeaveThePrefixOrBlockTheOthers) {
  options = R"("path_template":"data/{field.a.b}")";
  restart();
  bucket.deny("/data/forbidden/");
  const auto value = [](const std::string& json) { return R"({"a":{"b":)" + json + "}}"; };
  for (const std::string& bad :
       {value("null"), value('"' + std::string(1000, 'x') + '"'), value('"' + std::string(300, 'x') + '"'), std::string("text")}) {
    EXPECT_EQ(sink->write(part, Lines{bad}).failed.at(0).outcome.outcome_class, OutcomeClass::kPermanent) << bad;
  }
  EXPECT_EQ(sink->write(part, Lines{value(R"("forbidden")")}).failed.at(0).outcome.outcome_class, OutcomeClass::kTransient);
  ASSERT_FALSE(store({value(R"("..")"), value(R"("../_sluice/x")"), value("7")}));
  EXPECT_THAT(keys("data/"),
              ElementsAre(StartsWith("data/%2E.%2F_sluice%2Fx/topic"), StartsWith("data/%2E./topic"), StartsWith("data/7/")));
}

TEST_F(S3SinkTest, ARecordCannotWriteAmongTheStateObjects) {
  options = R"("path_template":"{key}")";
  restart();
  EXPECT_EQ(sink->write(part, {keyed("_sluice", "a")}).failed.size(), 1U);
}

TEST_F(S3SinkTest, SendsAChecksumWithEachPutAndNeverArchivesItsState) {
  options += R"(,"storage_class":"REDUCED_REDUNDANCY")";
  restart();
  ASSERT_FALSE(store({"a"}));
  for (const testing::HttpSeen& request : bucket.proxy().seen()) {
    EXPECT_EQ(request.header("content-md5").has_value(), request.method == "PUT") << request.target;
    EXPECT_EQ(request.header("x-amz-storage-class").has_value(), request.target.contains("/data/") && request.target.contains("uploads"));
    EXPECT_FALSE(request.method == "GET" && request.target.contains("uploadId"));
  }
}

std::string expand_path(std::string_view pattern, const Batch::Location& location, std::time_t time) {
  return PathTemplate(pattern).directory({location, time});
}

TEST(Offline, NamesStayOneSegment) {
  EXPECT_EQ(expand_path("{stream}/{topic}/p={partition}/{year}{month}{day}{minute}", {"..", "a/{date}", 7}, 86'580),
            "%2E./a%2F%7Bdate%7D/p=7/1970010203/");
}

TEST(Offline, PathsKeepClosingBracesAndPadTheYear) {
  EXPECT_EQ(expand_path("a}/{topic}}}/{date}/{year}", {"s", "t", 0}, -62'135'596'800), "a}/t}}/0001-01-01/0001/");
  for (const char* pattern : {"{{", "{{topic}}", "{header.}"}) {
    EXPECT_THROW((void)expand_path(pattern, {"s", "t", 0}, 0), ConfigError) << pattern;
  }
}

TEST(Offline, APartWithoutAnETagIsNotCompleted) {
  EXPECT_THAT([] { (void)completion_request({"\"a\"", ""}); }, ::testing::ThrowsMessage<S3Error>(HasSubstr("part 2 has no ETag")));
}

TEST(Offline, OffsetsSurviveTheStateObject) {
  const std::vector<std::uint64_t> offsets{0, 1, 129, 130, 1ULL << 40};
  Announcement state{.from = 0, .next = 1, .objects = {{{"a", "id"}}, {{"b"}}}};
  for (const std::uint64_t offset : offsets) {
    for (AnnouncedObject& object : state.objects) object.offsets.add(offset);
  }
  EXPECT_EQ(Announcement::decode(state.encode())->objects.at(1).offsets.values(), offsets);
}

TEST(Offline, SettingsNameTheMistake) {
  const Fields cases = {{R"("path_template":"{table}")", "unknown placeholder"},
                        {R"("path_template":"{date")", "closing brace"},
                        {R"("path_template":"a/../b")", "segment"},
                        {R"("state_prefix":"/a")", "slash"},
                        {R"("region":"a/b")", "not a region"},
                        {R"("encryption":"sse_s3","kms_key_id":"k")", "KMS key"},
                        {R"("acl":"a\nb")", "ASCII"},
                        {R"("credentials":{"access_key_id":"a"})", "need both"}};
  for (const auto& mistake : cases) {
    EXPECT_THAT([&] { (void)parse_config<SinkSettings>(R"({"endpoint":"http://127.0.0.1:1","bucket":"abc",)" + mistake.first + "}"); },
                ::testing::ThrowsMessage<ConfigError>(HasSubstr(mistake.second)));
  }
}

TEST(Offline, VirtualAddressingPutsTheBucketInTheHost) {
  const auto address = parse_config<SinkSettings>(R"({"endpoint":"http://localhost:1/","bucket":"abc","addressing":"virtual"})").address();
  EXPECT_EQ(address.scheme + address.host + address.path, "http://abc.localhost:1/");
}

}  // namespace
}  // namespace sluice::s3
