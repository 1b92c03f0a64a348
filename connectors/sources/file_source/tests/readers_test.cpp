// SPDX-License-Identifier: Apache-2.0
// The readers that file_source shares with s3_source, without files.
#include <gmock/gmock.h>

#include <random>

#include "read_all.hpp"
#include "samples.hpp"

namespace sluice::file_source {
namespace {

using Texts = std::vector<std::string>;
using readers::FileFormat;

// Reads the content in chunks of several sizes, with full batches and with a restart after every record.
void expect_read(const std::string& content, const readers::Options& options, const Texts& wanted, const std::string& error = "",
                 const std::string& name = "data") {
  for (const std::size_t chunk : {std::size_t{1}, std::size_t{7}, std::size_t{1} << 20}) {
    for (const bool restarts : {false, true}) {
      if (chunk < 10 && content.size() > 5000) continue;
      Reading reading;
      reading.chunk_bytes = chunk;
      reading.batch_records = 1;
      reading.restarts = restarts;
      reading.name = name;
      reading.read(content, options);
      ASSERT_EQ(reading.records, wanted) << content.substr(0, 200) << "\nchunk " << chunk << ", restarts " << restarts << reading.error;
      ASSERT_TRUE(error.empty() ? reading.error.empty() : reading.error.find(error) != std::string::npos) << content << reading.error;
    }
  }
}

std::string as_utf16(std::string_view ascii, bool big_endian) {
  std::string out = big_endian ? "\xFE\xFF" : "\xFF\xFE";
  for (const char c : ascii) out += big_endian ? std::string{'\0', c} : std::string{c, '\0'};
  return out;
}

readers::Options container_options(const std::string& start_pattern = "") {
  const readers::MultilineConfig multiline{
      .start_pattern = start_pattern, .continue_pattern = "", .timeout = std::chrono::seconds(5), .max_lines = 1000};
  return {.format = FileFormat::kContainer, .multiline = readers::MultilineRule(multiline)};
}

TEST(Readers, IndentedJsonIsDetectedInEveryLayout) {
  const Texts wanted{R"({"id":12345678901234567890.10,"s":"a ]}\" \\"})", R"({"id":[1e400,{}]})"};
  const std::string first = "{\n  \"id\": 12345678901234567890.10,\n  \"s\": \"a ]}\\\" \\\\\"\n}";
  const std::string second = "{\r\n\t\"id\" : [ 1e400, {} ]\r\n}";
  const std::string array = "[\n" + first + ",\n" + second + "\n]";
  const Texts contents{array,
                       "\uFEFF\n " + array + "\n\n",
                       as_utf16(array, false),
                       as_utf16(array, true),
                       first + second,
                       first + "\n" + second + "\n",
                       "[" + wanted[0] + ",\n" + wanted[1] + "]",
                       "[" + first + "]\n[]\n[" + second + ",]"};
  for (const std::string& content : contents) expect_read(content, {}, wanted);
}

TEST(Readers, JsonValuesReadsWhatIsOnOneLine) {
  const readers::Options options{.format = FileFormat::kJsonValues};
  expect_read(R"([1,-2.50,"a,b",null,[3],true])", options, {"1", "-2.50", R"("a,b")", "null", "[3]", "true"});
  expect_read(R"({"a":1}{"a":2} {"a":3})", options, {R"({"a":1})", R"({"a":2})", R"({"a":3})"});
  expect_read("[]", options, {});
  expect_read("[\"caf\xE9\"]", {.format = FileFormat::kJsonValues, .lines = {.encoding = "windows-1252"}}, {"\"caf\u00E9\""});
}

TEST(Readers, JsonAfterAHoleKeepsItsEncodingAtARestart) {
  const std::string hole(19, '\0');
  expect_read(hole + "[1,\"caf\xE9\"]", {.format = FileFormat::kJsonValues, .lines = {.encoding = "windows-1252"}}, {"1", "\"caf\u00E9\""});
  expect_read(hole + as_utf16("[1,2]", false), {.format = FileFormat::kJsonValues}, {}, "neither an array nor an object starts at byte 19");
}

TEST(Readers, ArrayFieldHoldsTheRecords) {
  const readers::Options options{.format = FileFormat::kJsonValues, .array_field = "Records"};
  expect_read(R"({"x":{"Records":[0]},"y":"Records","Records": [{"a":1},{"a":2}],"z":[9]} {"Records":[]}{"Records":[3]})", options,
              {R"({"a":1})", R"({"a":2})", "3"});
  expect_read(R"({"Records":[1]}{"records":[2]})", options, {"1"}, "byte 15 has no array \"Records\"");
}

TEST(Readers, LinesThatResembleJsonStayLines) {
  for (const Texts& lines : {Texts{R"({"a": 1})", "{broken"}, Texts{"[1, 2]", "[3]"}, Texts{"[INFO] started", "["}, Texts{"[section", "x"},
                             Texts{R"({"a":1,)", R"({"a":2})"}, Texts{R"({"a":"torn)", R"({"a":2})"}, Texts{"{", "  plain: text"}}) {
    expect_read(text_of(lines), {}, lines);
  }
  expect_read("{\n \"a\": 1\n}\n", {.format = FileFormat::kLines}, {"{", " \"a\": 1", "}"});
}

TEST(Readers, ALogThatStartsWithJsonGoesOnAsLines) {
  expect_read("{\n \"port\": 80\n}\n  started\n{\n", {}, {R"({"port":80})", "  started", "{"});
  expect_read("{\n \"port\": 80\n}\n[2024-03-01] started\n", {}, {R"({"port":80})", "[2024-03-01] started"});
}

TEST(Readers, BrokenJsonIsNamed) {
  for (const auto& [rest, words] : {std::pair{", {\"a\":", "truncated"},
                                    {",\n", "truncated"},
                                    {" {}]", "comma or ] is missing at byte 5"},
                                    {",{\"a\":1 2}]", "comma is missing"},
                                    {",{\"a\":NaN}]", "value at byte 5 is invalid"},
                                    {",\"a\n\"]", "not closed"},
                                    {",\"\xE9\"]", "encoding"},
                                    {"] rest", "neither an array nor an object"}}) {
    expect_read(std::string("[\n{}") + rest, {}, {"{}"}, words);
  }
  expect_read("[\n1,\"" + std::string(50, 'x') + "\"]", {.lines = {.max_line_bytes = 40, .cut_long_lines = true}}, {"1"}, "max_line_bytes");
}

TEST(Readers, AvroResumesInsideABlock) {
  const std::string content = avro_header() + avro_block({1, 5, 9007199254740993}) + avro_block({}) + avro_block({4});
  expect_read(content, {}, {"1", "5", "9007199254740993", "4"});
  expect_read(content, {.format = FileFormat::kAvro}, {"1", "5", "9007199254740993", "4"});
  expect_read(avro_header(), {}, {});
}

TEST(Readers, BrokenAvroIsNamed) {
  const std::string good = avro_header() + avro_block({1});
  const std::string block = avro_block({2, 3});
  expect_read(good + block.substr(0, block.size() - 1), {}, {"1"}, "truncated");
  expect_read(good + block.substr(0, block.size() - 1) + "x", {}, {"1"}, "sync marker");
  expect_read(good + avro_long(1) + block.substr(1), {}, {"1"}, "bytes follow");
  expect_read(good + avro_long(1) + avro_long(1ULL << 40), {}, {"1"}, "limit of 128 MiB");
  expect_read(good + good, {}, {"1"}, "concatenated");
  expect_read(good.substr(0, 20), {}, {}, "inside the header");
  expect_read(avro_header("xz"), {}, {}, "the codec \"xz\" is not supported");
  for (const char* codec : {"deflate", "snappy", "zstandard"}) expect_read(avro_header(codec) + block, {}, {}, "the block at byte");
  expect_read("text\n", {.format = FileFormat::kAvro}, {}, "does not start like");
  expect_read(good, {.format = FileFormat::kLines}, {}, "an Avro container");
}

TEST(Readers, BinaryContentIsNamed) {
  const auto seed = static_cast<unsigned>(::testing::UnitTest::GetInstance()->random_seed());
  SCOPED_TRACE(seed);
  std::mt19937 random(seed);
  std::string noise = "data";
  while (noise.size() < 4000) noise += static_cast<char>(random());
  std::string table;
  for (int i = 0; i < 50; ++i) table += std::string("\0\0\0\n", 4);
  for (const auto& [content, words] : {std::pair<std::string, const char*>{"PAR1\x15\x04\nabc\n", "Parquet"},
                                       {std::string("ORC\x11\0\0\n", 7), "ORC"},
                                       {"\x89PNG\r\n\x1A\n", "PNG"},
                                       {"%PDF-1.7\n1 0 obj\n", "PDF"},
                                       {"PK\x03\x04 a\n", "zip"},
                                       {"a.log" + std::string(252, '\0') + std::string("ustar\0\n", 7), "tar"},
                                       {noise, "binary"},
                                       {std::string(9000, '\0') + noise, "binary"},
                                       {"id" + table, "binary"}}) {
    for (const FileFormat format : {FileFormat::kDetected, FileFormat::kAuto, FileFormat::kLines, FileFormat::kCsv})
      expect_read(content, {.format = format}, {}, words);
  }
  expect_read("PAR1\x15\nx", {.lines = {.encoding = "binary"}}, {"PAR1\x15", "x"});
}

TEST(Readers, UntidyTextIsNotBinary) {
  for (const Texts& lines : {Texts{"caf\xE9 \x04", "b"}, Texts{"PAR1 started"}, Texts{"ORCA started"}, Texts(9, "1\x01x\x01y\x02z"),
                             Texts(9, "\x1B[0m\x0F ok\a\b"), Texts{"cut" + std::string(3000, '\0') + "after"}}) {
    expect_read(text_of(lines), {}, lines);
  }
  expect_read(std::string(4500, '\0') + "a\n" + std::string(100, '\0') + "b\n", {}, {"a", "b"});
  expect_read(std::string(8, '\0') + "a\rb\rc\r", {}, {"a", "b", "c"});
  expect_read(as_utf16("one\r\ntwo\r\nthree\r\n", false).substr(2), {}, {"one", "two", "three"});
}

TEST(Readers, LinesOfACsvFileKeepTheirQuotedLineBreaks) {
  expect_read("id,note\n1,\"a\n\"\"b\"\n2,5\" disk\n3,\"x\n", {}, {"id,note", "1,\"a\n\"\"b\"", "2,5\" disk", "3,\"x"}, "", "a.CSV.gz");
}

TEST(Readers, ACellKeepsItsCrlfUnlessTheHeaderEndsInOne) {
  expect_read("1,\"a\r\nb\"\n", {.format = FileFormat::kCsv, .csv = {.columns = {"id", "note"}}}, {R"({"id":"1","note":"a\r\nb"})"});
  expect_read("id,note\n1,\"a\r\n\r\nb\nc\"\n2,\"d\r\n\"\r\n", {.format = FileFormat::kCsv},
              {R"({"id":"1","note":"a\r\n\r\nb\nc"})", R"({"id":"2","note":"d\r\n"})"});
}

TEST(Readers, AutoReadsTablesByTheirName) {
  const readers::Options options{.format = FileFormat::kAuto};
  const Texts rows{R"({"id":"1","name":"tea"})", R"({"id":"2","name":"a\nb"})"};
  expect_read("id,name\n1,tea\n2,\"a\nb\"", options, rows, "", "in/orders.csv");
  expect_read("\uFEFFid;name\r\n1;tea\r\n2;\"a\r\nb\"\r\n", options, rows, "", "Orders.CSV.gz");
  expect_read(as_utf16("id\tname\r\n1\ttea\r\n2\t\"a\nb\"\r\n", false), options, rows, "", "orders.tsv");
  expect_read("id\n1\n", options, {}, "csv.header_line", "ids.csv");
  expect_read("id\n1\n", {.format = FileFormat::kAuto, .csv = {.header_line = 1}}, {R"({"id":"1"})"}, "", "ids.csv");
}

TEST(Readers, AutoReadsAJsonArrayOnOneLineByItsName) {
  const readers::Options options{.format = FileFormat::kAuto};
  const std::string array = R"([{"id":1},{"id":2}])";
  expect_read(array, options, {R"({"id":1})", R"({"id":2})"}, "", "orders.json");
  expect_read("[]\n", options, {}, "", "orders.json");
  expect_read(array, options, {array}, "", "orders.jsonl");
  expect_read(array, {}, {array}, "", "orders.json");
}

TEST(Readers, AutoLeavesLogsAndJsonLinesAsLines) {
  const readers::Options options{.format = FileFormat::kAuto};
  for (const char* name : {"app.log", "csv", "a.csv/notes"}) expect_read("a,b\nc,d\n", options, {"a,b", "c,d"}, "", name);
  const Texts objects{R"({"a":1,"b":2})", R"({"a":3,"b":4})"};
  for (const char* name : {"a.json", "a.ndjson", "a.csv"}) expect_read(text_of(objects), options, objects, "", name);
  expect_read("[1,2]\n[3]\n", options, {"[1,2]", "[3]"}, "", "a.json");
}

TEST(Readers, CsvKeepsNullApartFromEmptyText) {
  expect_read("a,b\n,\"\"\nNULL,\"NULL\"\n,\n\n", {.format = FileFormat::kCsv, .csv = {.null_values = {"", "NULL"}}},
              {R"({"a":null,"b":""})", R"({"a":null,"b":"NULL"})", R"({"a":null,"b":null})"});
}

TEST(Readers, CsvReadsDatabaseExports) {
  expect_read("a\tb\n\"x\t\\N\n\\\\N\tone\\ttwo\\\nthree\\\tfour\n\t\n",
              {.format = FileFormat::kCsv, .csv = {.quoting = readers::Quoting::kNone, .escape = "\\"}},
              {R"({"a":"\"x","b":null})", R"({"a":"\\N","b":"one\ttwo\nthree\tfour"})", R"({"a":"","b":""})"});
  expect_read("a,b\n\"x\\\",y\",\"\\\\\"\n", {.format = FileFormat::kCsv, .csv = {.escape = "\\"}}, {R"({"a":"x\",y","b":"\\"})"});
}

TEST(Readers, CsvKeepsACellThatStartsWithAQuoteOrStops) {
  const readers::Options options{.format = FileFormat::kCsv};
  expect_read("id\ttitle\n1\t\"Hello\" and \"Goodbye\"\n", options, {R"({"id":"1","title":"\"Hello\" and \"Goodbye\""})"});
  expect_read("id,title\n1,\"a, \"b\" c\"\n", options, {}, "misplaced quote");
  const std::string swallowing = "id\ttitle\n1\t\"Weird\n2\tAl\n3\t12\"\n";
  expect_read(swallowing, options, {}, "csv.quoting");
  expect_read(swallowing, {.format = FileFormat::kCsv, .csv = {.quoting = readers::Quoting::kDouble}},
              {R"({"id":"1","title":"Weird\n2\tAl\n3\t12"})"});
}

TEST(Readers, CsvNamesItsColumnLimit) {
  std::string header = "c";
  for (int i = 0; i < 16'384; ++i) header += ",c" + std::to_string(i);
  expect_read(header + "\n", {.format = FileFormat::kCsv}, {}, "more columns than the limit of 16384");
}

TEST(Readers, ContainerPartsAreJoinedPerStream) {
  expect_read(
      text_of({cri("stdout P price \xE2\x82"), cri("stderr P e"), cri("stderr F rror"), "foreign", cri("stderr P a\r"),
               cri("stdout P \xAC"), cri("stdout F  5", '1'), cri("stdout F"), cri("stderr F b\rc"), cri("stdout P last")}),
      {},
      {cri("stderr F error"), "foreign", cri("stdout F price \u20AC 5"), cri("stdout F"), cri("stderr F a\rb\rc"), cri("stdout P last")});
  expect_read(text_of({docker("very"), docker(R"( long\\n)"), docker(R"(ERR\n)", "stderr"), docker(R"( message\n)")}), container_options(),
              {docker(R"(ERR\n)", "stderr"), docker(R"(very long\\n message\n)")});
}

TEST(Readers, ContainerLogsMayHaveCrlfLineEnds) {
  expect_read(text_of({cri("stdout P a\r"), cri("stdout F b\r")}), {}, {cri("stdout F ab")});
}

TEST(Readers, DetectionJoinsOnlyTheLinesThatDockerCut) {
  const std::string part(16'384, 'x');
  expect_read(text_of({docker(part), docker(R"(y\n)"), docker("a"), docker("b")}), {}, {docker(part + R"(y\n)"), docker("a"), docker("b")});
}

TEST(Readers, MultilineAppliesToContainerMessages) {
  expect_read(text_of({cri("stderr F Error"), cri("stdout F one"), cri("stderr P  "), cri("stdout F two"), cri("stderr F at a"),
                       cri("stderr F"), cri("stdout F three"), cri("stdout F late", '9'), cri("stderr F next", '9')}),
              container_options("^\\S"),
              {cri("stdout F one"), cri("stdout F two"), cri("stderr F Error\n at a\n"), cri("stdout F three"), cri("stdout F late", '9'),
               cri("stderr F next", '9')});
  expect_read(text_of({docker(R"(WARN x\n)"), docker(R"(\n)"), docker(R"(\u0009at \"a\"\n)"), docker(R"(INFO\n)")}),
              container_options("^\\S"), {docker(R"(WARN x\n\n\u0009at \"a\"\n)"), docker(R"(INFO\n)")});
}

TEST(Readers, MultilineUnwrapsADetectedContainerLog) {
  const readers::Options options{
      .multiline = readers::MultilineRule(
          {.start_pattern = "^\\S", .continue_pattern = "", .timeout = Duration(5000), .max_lines = 9, .unwrap_containers = true})};
  expect_read(text_of({cri("stderr F Error"), cri("stdout F one"), cri("stderr P  "), cri("stdout F two"), cri("stderr F at a"),
                       cri("stdout F  more"), cri("stderr F next")}),
              options, {cri("stdout F one"), cri("stderr F Error\n at a"), cri("stdout F two\n more"), cri("stderr F next")});
  const std::string part(16384, 'x');
  expect_read(text_of({docker(R"(WARN\n)"), docker(" " + part), docker(R"(end\n)"), docker(R"(INFO\n)")}), options,
              {docker(R"(WARN\n )" + part + R"(end\n)"), docker(R"(INFO\n)")});
  expect_read("Error\n at a\nnext\n", options, {"Error\n at a", "next"});
}

TEST(Readers, AContainerMessageAboveTheLimitContinuesInANewRecord) {
  readers::Options options = container_options();
  options.lines.max_line_bytes = 40;
  expect_read(text_of({cri("stdout P 1234"), cri("stdout P 5678"), cri("stdout P 9"), cri("stdout F 0")}), options,
              {cri("stdout P 12345678"), cri("stdout F 90")});
}

TEST(Readers, RandomContainerLogsSurviveRestarts) {
  const auto seed = static_cast<unsigned>(::testing::UnitTest::GetInstance()->random_seed());
  SCOPED_TRACE(seed);
  std::mt19937 random(seed);
  Texts lines;
  for (int i = 0; i < 300; ++i) {
    std::string rest = random() % 2 == 0 ? "stdout" : "stderr";
    rest += random() % 3 == 0 ? " P " : " F ";
    lines.push_back(cri(rest + (random() % 2 == 0 ? " " : "") + std::to_string(i)));
  }
  for (const readers::Options& options : {container_options(), container_options("^\\S")}) {
    Reading whole;
    whole.read(text_of(lines), options);
    expect_read(text_of(lines), options, whole.records);
  }
}

}  // namespace
}  // namespace sluice::file_source
