// SPDX-License-Identifier: Apache-2.0
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include "connectors/sources/file_source/tests/samples.hpp"
#include "s3_source.hpp"
#include "tests/servers/s3/test_bucket.hpp"

namespace sluice::s3 {
namespace {

using ::testing::ElementsAre;

template <Discovery kDiscovery>
struct Subject : WithBucket<testing::SourceSubjectOf<S3Source, testing::kNoUnreadable>> {
  Subject() {
    bucket.client().put("a b+ü", "a\nb\nc\nd\ne\nf\n");
    bucket.client().put("b.gz", gzip_compress("g\nh\ni\n") + gzip_compress("j\nk\nl\n"));
    bucket.client().put("c", "m\r\nn");
  }
  [[nodiscard]] std::string config() const override {
    if (kDiscovery == Discovery::kModified) return bucket.config(R"("discovery":"modified")");
    return bucket.config(fmt::format(R"("page_size":2,"discovery":"{}")", kDiscovery == Discovery::kRescan ? "rescan" : "ascending"));
  }
  Lines rows() override { return {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n"}; }
  void fail_request(std::size_t n) override { bucket.fail(n); }
};
SLUICE_SOURCE_CONFORMANCE(RescanConformance, Subject<Discovery::kRescan>);
SLUICE_SOURCE_CONFORMANCE(AscendingConformance, Subject<Discovery::kAscending>);
SLUICE_SOURCE_CONFORMANCE(ModifiedConformance, Subject<Discovery::kModified>);

struct S3SourceTest : ::testing::Test {
  void restart(const std::string& options = R"("prefix":"")") {
    const auto state = source ? driver().stored_state() : std::nullopt;
    source = std::make_unique<testing::SourceOf<S3Source>>();
    ASSERT_FALSE(driver().open(bucket.config(options), state));
  }
  Lines take(std::uint32_t count = 1000) {
    Lines lines;
    for (const auto& record : driver().poll({.max_records = count, .max_bytes = 16 << 20}).records)
      lines.push_back(record.payload.value_or(""));
    if (!lines.empty()) {
      EXPECT_FALSE(driver().ack());
    }
    return lines;
  }
  [[nodiscard]] testing::SourceDriver& driver() const { return **source; }

  TestBucket bucket;
  std::unique_ptr<testing::SourceOf<S3Source>> source;
};

TEST_F(S3SourceTest, ResumesBeyondTheFirstRange) {
  bucket.client().put("large", fmt::format("{}\nlast", fmt::join(Lines(100, std::string(50'000, 'x')), "\n")));
  restart();
  ASSERT_EQ(take(100).size(), 100U);
  restart();
  EXPECT_THAT(take(), ElementsAre("last"));
}

TEST_F(S3SourceTest, DoesNotSkipAnObjectReplacedAfterTheListing) {
  for (const char* key : {"a", "b", "c"}) bucket.client().put(key, "1\n2\n");
  restart(R"("discovery":"ascending")");
  ASSERT_THAT(take(1), ElementsAre("1"));
  bucket.client().put("b", "replacement\n");
  EXPECT_THAT(take(), ElementsAre("2", "replacement", "1", "2"));
}

TEST_F(S3SourceTest, ReportsATruncatedObjectAndDoesNotRepeatItsLines) {
  const std::string whole = gzip_compress("a\npart");
  bucket.client().put("a.gz", whole.substr(0, whole.size() - 4));
  bucket.client().put("b", "b\n");
  restart(R"("discovery":"ascending")");
  EXPECT_THAT(take(), ElementsAre("a", "b"));
  restart(R"("discovery":"ascending")");
  EXPECT_THAT(take(), ElementsAre());
  EXPECT_EQ(source->host().conditions().at(0).subject, "a.gz");
}

TEST_F(S3SourceTest, EachCsvObjectKeepsItsHeaderOverRestarts) {
  bucket.client().put("a", "id,note\n1,\"two\nlines\"\n2,NULL");
  bucket.client().put("b", gzip_compress("x;y\n3;4\n5;6\n"));
  for (const char* wanted :
       {R"({"id":"1","note":"two\nlines"})", R"({"id":"2","note":null})", R"({"x":"3","y":"4"})", R"({"x":"5","y":"6"})"}) {
    restart(R"("format":"csv","csv":{"null_values":["NULL"]})");
    EXPECT_THAT(take(1), ElementsAre(wanted));
  }
  EXPECT_THAT(take(), ElementsAre());
}

TEST_F(S3SourceTest, CsvTypesComeFromAllObjectsAlsoAfterARestart) {
  bucket.client().put("a.csv", "x,y,z\n1,2,3\n3,007,4");
  bucket.client().put("b.csv.gz", gzip_compress("x;y;z\nn/a;4;5\n5;6.5;7.5\n"));
  bucket.client().put("c.log", "x,y\n");
  for (const char* wanted : {R"({"x":"1","y":"2","z":3})", R"({"x":"3","y":"007","z":4})", R"({"x":"n/a","y":"4","z":5})",
                             R"({"x":"5","y":"6.5","z":7.5})", "x,y"}) {
    restart(R"("format":"auto","csv":{"infer_types":true})");
    EXPECT_THAT(take(1), ElementsAre(wanted));
  }
  EXPECT_THAT(take(), ElementsAre());
}

TEST_F(S3SourceTest, DetectsTheFormatOfEachObjectAndResumesInIt) {
  using namespace file_source;
  bucket.client().put("a", "PAR1\x15\x04\nrows\n");
  bucket.client().put("b", avro_header() + avro_block({1, 2}) + avro_block({3}));
  bucket.client().put("c", "[\n4," + std::string(5 << 20, ' ') + "5,\n6\n]");
  bucket.client().put("d.csv", "\"7\n8\"\n");
  bucket.client().put("e", text_of({cri("stdout P a"), cri("stderr F x"), cri("stdout F b")}));
  bucket.client().put("f", gzip_compress("{\n}\ntext\n"));
  for (const std::string& wanted : Lines{"1", "2", "3", "4", "5", "6", "\"7\n8\"", cri("stderr F x"), cri("stdout F ab"), "{}", "text"}) {
    restart();
    EXPECT_THAT(take(1), ElementsAre(wanted));
  }
  EXPECT_THAT(take(), ElementsAre());
  EXPECT_THAT(source->host().conditions().at(0).text, ::testing::HasSubstr("/a: it has no Parquet footer"));
}

TEST_F(S3SourceTest, ReportsTheObjectLimitAndSkipsNothing) {
  for (const char* key : {"a", "b"}) bucket.client().put(key, key);
  restart(R"("max_objects":1)");
  EXPECT_THAT(take(), ElementsAre("a"));
  EXPECT_EQ(source->host().conditions().at(0).code, "s3.too_many_objects");
  restart();
  EXPECT_THAT(take(), ElementsAre("b"));
}

TEST(Offline, DotSegmentsInAKeyAreNotResolved) {
  // MinIO cannot store such keys; AWS can.
  const testing::LoopbackServer server([](const testing::HttpSeen& request) { return testing::HttpReply{.body = request.target}; });
  const auto settings = parse_config<SourceSettings>(
      R"({"bucket":"abc","credentials":{"access_key_id":"a","secret_access_key":"b"},"endpoint":")" + server.url() + "\"}");
  testing::TestHost host;
  Context context(host.table());
  EXPECT_EQ(Client(settings, context).get("../.././a?/.."), "/abc/%2E./%2E./%2E/a%3F/%2E.");
}

TEST(Offline, AnIncompleteListingIsAnError) {
  for (const char* xml : {"", "<html/>", "<ListBucketResult>", "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
                          "<ListBucketResult><Contents><Key>a</Key><ETag>e</ETag><Size>-1</Size></Contents></ListBucketResult>"}) {
    EXPECT_THROW((void)parse_listing(xml), S3Error) << xml;
  }
}

}  // namespace
}  // namespace sluice::s3
