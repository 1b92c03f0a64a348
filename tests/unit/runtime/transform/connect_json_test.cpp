// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>

#include "runtime/modules/formats/codecs.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

std::string read_connect(const std::string& document) {
  const auto chain =
      Chain::create(json("{`input_format`:`connect_json`,`output_format`:`json`}"), {.codecs = format::make_codec_factory(".")});
  constexpr std::string_view kHeader = " sluice.values:postgres_text";
  std::string shown = run_batch(*chain.value(), {document}).front();
  if (shown.starts_with("FAILED")) return shown;
  EXPECT_TRUE(shown.ends_with(kHeader)) << shown;
  return shown.substr(0, shown.size() - kHeader.size());
}

std::string read_connect(const std::string& schema, const std::string& payload) {
  return read_connect("{`schema`:" + schema + ",`payload`:" + payload + "}");
}

constexpr const char* kConnectDecimal = "{`type`:`bytes`,`name`:`org.apache.kafka.connect.data.Decimal`,`parameters`:{`scale`:`2`}}";
constexpr const char* kConnectDate = "{`type`:`int32`,`name`:`org.apache.kafka.connect.data.Date`,`field`:`day`,`default`:5}";

}  // namespace

TEST(ConnectJson, LogicalTypesAreConverted) {
  EXPECT_EQ(read_connect(kConnectDecimal, "`+x4=`"), "-12.50");
  EXPECT_EQ(read_connect(kConnectDecimal, "12.50"), "12.50");
  EXPECT_EQ(read_connect("{`type`:`int32`,`name`:`org.apache.kafka.connect.data.Time`}", "34200000"), "`09:30:00.000`");
  EXPECT_EQ(read_connect("{`type`:`int64`,`name`:`org.apache.kafka.connect.data.Timestamp`}", "-1"), "`1969-12-31T23:59:59.999Z`");
  EXPECT_EQ(read_connect("{`type`:`int64`,`name`:`io.debezium.time.Timestamp`}", "9223372036825200"), "`infinity`");
  EXPECT_EQ(read_connect("{`type`:`bytes`}", "`AP8=`"), "`\\\\x00ff`");
  EXPECT_EQ(read_connect("{`type`:`int64`,`name`:`com.example.Id`}", "9007199254740993"), "9007199254740993");
}

TEST(ConnectJson, ContainersAreConvertedAtAnyDepth) {
  const std::string date = kConnectDate;
  EXPECT_EQ(read_connect("{`type`:`array`,`items`:{`type`:`struct`,`fields`:[" + date + "]}}", "[{`day`:1}]"), "[{`day`:`1970-01-02`}]");
  EXPECT_EQ(read_connect("{`type`:`map`,`keys`:{`type`:`string`},`values`:" + date + "}", "{`a`:0}"), "{`a`:`1970-01-01`}");
  EXPECT_EQ(read_connect("{`type`:`map`,`keys`:" + date + ",`values`:" + kConnectDecimal + "}", "[[0,`AQ==`]]"), "[[`1970-01-01`,0.01]]");
}

TEST(ConnectJson, AJsonColumnBecomesItsDocument) {
  const std::string column = "{`type`:`string`,`name`:`io.debezium.data.Json`}";
  EXPECT_EQ(read_connect(column, "`[1.10, {}]`"), "[1.10,{}]");
  for (const char* text : {"`null`", "`\\`1\\``", "`__debezium_unavailable_value`"}) EXPECT_EQ(read_connect(column, text), text);
  EXPECT_EQ(read_connect("{`type`:`array`,`items`:" + column + "}", "[`[1]`]"), "[`[1]`]");
}

TEST(ConnectJson, DefaultsAreNotAppliedAndNoFieldIsDropped) {
  const std::string row = std::string("{`type`:`struct`,`fields`:[") + kConnectDate + "]}";
  EXPECT_EQ(read_connect(row, "{`day`:null,`more`:1}"), "{`day`:null,`more`:1}");
  EXPECT_EQ(read_connect(row, "{}"), "{}");
}

TEST(ConnectJson, ANullPayloadIsATombstone) {
  EXPECT_EQ(read_connect("null", "null"), "TOMBSTONE");
  EXPECT_EQ(read_connect(kConnectDate, "null"), "TOMBSTONE");
  EXPECT_EQ(read_connect("null", "{`a`:1}"), "{`a`:1}");
}

TEST(ConnectJson, AMismatchFailsTheRecord) {
  using ::testing::HasSubstr;
  EXPECT_THAT(read_connect("{`id`:1}"), HasSubstr("schemas.enable=false"));
  EXPECT_THAT(read_connect("{`schema`:null,`payload`:1,`more`:2}"), HasSubstr("only `schema` and `payload`"));
  EXPECT_THAT(read_connect("{`type`:`int`}", "1"), HasSubstr("unknown type `int`"));
  EXPECT_THAT(read_connect(std::string("{`type`:`struct`,`fields`:[") + kConnectDate + "]}", "{`day`:`1`}"),
              HasSubstr("field 'day': the schema's type is int32, but the value is a string"));
  EXPECT_THAT(read_connect(kConnectDecimal, "`12.50`"), HasSubstr("base64"));
}

}  // namespace sluice::transform::test
