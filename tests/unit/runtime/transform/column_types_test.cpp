// SPDX-License-Identifier: Apache-2.0
// The description of a table follows the steps.
#include <sluice/change/headers.hpp>

#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

// The header sluice.schema of the result, without quotes.
std::string schema_after(const std::string& steps, const std::string& payload, const std::string& header, const std::string& value) {
  std::string shown = run_one(steps, payload, {.headers = {{header, value}}});
  EXPECT_FALSE(shown.starts_with("FAILED")) << shown;
  if (header != "sluice.schema") {
    EXPECT_TRUE(shown.contains(header + ':' + value)) << shown;
  }
  const std::size_t at = shown.find("sluice.schema:");
  shown = at == std::string::npos ? "none" : shown.substr(at + 14);
  std::erase(shown, '`');
  return shown;
}

std::string row_schema_after(const std::string& steps) {
  return schema_after(steps, "{`id`:1,`at`:null,`o`:{`n`:1}}", "sluice.schema", "key(id) struct<id:int64,at:date,o:struct<n:int32>>");
}

std::string event_schema_after(const std::string& steps) {
  return schema_after(steps, "{`op`:`c`,`source`:{},`before`:null,`after`:{`id`:1,`n`:2}}", "postgres.columns",
                      "{`id`:[23,-1,1],`n`:[20,-1,0]}");
}

TEST(ColumnTypes, FieldsKeepTheirTypesUnderOtherNames) {
  EXPECT_EQ(row_schema_after("{`type`:`rename_fields`,`fields`:{`id`:`k`}},{`type`:`delete_fields`,`fields`:[`o`]}"),
            "key(k) struct<k:int64,at:date>");
  EXPECT_EQ(row_schema_after("{`type`:`keep_fields`,`fields`:[`at`]},{`type`:`add_fields`,`fields`:{`x`:1}}"), "struct<at:date>");
}

TEST(ColumnTypes, WrittenFieldsLoseTheirTypesEvenIfNull) {
  EXPECT_EQ(row_schema_after("{`type`:`mask`,`fields`:[`at`,`o.n`,`id`]}"), "struct<id:auto,at:auto,o:auto>");
  EXPECT_EQ(row_schema_after("{`type`:`hash`,`secret`:`0123456789abcdef`,`fields`:[`id`]},{`type`:`cast`,`fields`:{`at`:`string`}}"),
            "key(id) struct<id:string,at:string,o:struct<n:int32>>");
  EXPECT_EQ(row_schema_after("{`type`:`cast`,`fields`:{`id`:`string`},`when`:{`field`:`id`,`equals`:2}}"),
            "key(id) struct<id:auto,at:date,o:struct<n:int32>>");
  EXPECT_EQ(row_schema_after("{`type`:`rename_fields`,`fields`:{`id`:`at`},`overwrite`:true}"), "struct<at:auto,o:struct<n:int32>>");
}

TEST(ColumnTypes, AProgramEndsTheDescription) {
  EXPECT_EQ(row_schema_after(jq(".at = 5")), "none");
  EXPECT_EQ(row_schema_after(jq(".") + ",{`type`:`add_fields`,`fields`:{`$headers.sluice.schema`:`struct<at:int32>`}}"),
            "struct<at:int32>");
}

TEST(ColumnTypes, AnUnwrappedRowGetsADescriptionIfItsSourceColumnsAreWrong) {
  const std::string unwrap = "{`type`:`unwrap_envelope`}";
  const std::string mask = "{`type`:`mask`,`fields`:[`after.n`]}";
  EXPECT_EQ(event_schema_after(unwrap), "none");
  EXPECT_EQ(event_schema_after(mask), "none");
  EXPECT_EQ(event_schema_after(mask + ',' + unwrap), "key(id) struct<id:int32,n:auto>");
  EXPECT_EQ(event_schema_after(unwrap + ",{`type`:`rename_fields`,`fields`:{`n`:`m`}}"), "key(id) struct<id:int32,m:int64>");
  EXPECT_EQ(event_schema_after(unwrap + ',' + jq(".x = 1")), "none");
  EXPECT_EQ(event_schema_after(unwrap + ',' + jq(".n |= tostring")), "key(id) struct<id:int32,n:auto>");
}

TEST(ColumnTypes, AMirrorGetsWrittenDatabaseTypesAsText) {
  const auto expect_entry = [](const std::string& field, const std::string& before, const std::string& after) {
    const std::string shown = run_one("{`type`:`hash`,`secret`:`0123456789abcdef`,`fields`:[`after." + field + "`]}",
                                      "{`op`:`c`,`source`:{},`after`:{`v`:`a`,`w`:`b`}}",
                                      {.headers = {{"postgres.columns", "{`v`:" + before + '}'}, {std::string(cdc::kTableHeader), "{}"}}});
    EXPECT_TRUE(shown.contains("postgres.columns:{`v`:" + after + '}')) << shown;
  };
  expect_entry("v", "[`mysql:enum`,-1,1,25,-1,1,1,{`labels`:[`a`]}]", "[25,-1,1,25,-1,1,1]");
  expect_entry("v", "[1186,-1,0,1186,-1,0,0]", "[25,-1,0,25,-1,0,0]");
  expect_entry("v", "[`mysql:inet6`,-1,0,25,-1,0,0]", "[25,-1,0,25,-1,0,0]");
  expect_entry("v", "[`mysql:uuid`,-1,0,2950,-1,0,0]", "[25,-1,0,25,-1,0,0]");
  expect_entry("w", "[1186,-1,0,1186,-1,0,0]", "[1186,-1,0,1186,-1,0,0]");
  expect_entry("v", "[23,-1,0,23,-1,0,0]", "[23,-1,0,23,-1,0,0]");
  expect_entry("v", "[1186,-1,0]", "[1186,-1,0]");
}

TEST(ColumnTypes, NotNullAndTheOrderOfTheKeyFollowTheSteps) {
  const auto after = [](const std::string& steps) {
    return schema_after(steps, "{`a`:1,`b`:2,`n`:3}", "postgres.columns",
                        "{`a`:[23,-1,1,23,-1,0,2],`b`:[23,-1,1,23,-1,0,1],`n`:[23,-1,0,23,-1,1,0]}");
  };
  EXPECT_EQ(after("{`type`:`rename_fields`,`fields`:{`b`:`c`}}"), "key(c,a) struct<a:int32,c:int32,n\t:int32>");
  EXPECT_EQ(after("{`type`:`mask`,`fields`:[`n`]}"), "key(b,a) struct<a:int32,b:int32,n:auto>");
  EXPECT_EQ(after("{`type`:`delete_fields`,`fields`:[`n`],`when`:{`field`:`a`,`equals`:2}}"), "key(b,a) struct<a:int32,b:int32,n:int32>");
  EXPECT_EQ(after(jq(".n = null")), "key(b,a) struct<a:int32,b:int32,n:int32>");
}

TEST(ColumnTypes, ADescribedEnvelopeGivesTheTypesOfItsRow) {
  EXPECT_EQ(
      schema_after("{`type`:`unwrap_envelope`}", "{`op`:`c`,`after`:{`n`:1}}", "sluice.types", "struct<op:string,after:struct<n:int32>>"),
      "struct<n:int32>");
}

// The description in edition 3.
std::string known_after(const std::string& steps, const std::string& payload, const Metadata& metadata = {}) {
  std::string shown = run_one(steps, payload, metadata, "`describe_fields`:true,");
  EXPECT_FALSE(shown.starts_with("FAILED")) << shown;
  const std::size_t at = shown.find("sluice.schema:");
  shown = at == std::string::npos ? "none" : shown.substr(at + 14);
  std::erase(shown, '`');
  return shown;
}

std::string cast_of_day() {
  return "{`type`:`cast`,`fields`:{`day`:`string`}}";
}

constexpr const char* kRowWithDay = "{`id`:1,`day`:`2026-03-01`,`at`:1772355600,`log`:`2026-03-01T09:00:00Z stdout F hi`}";

TEST(KnownTypes, AParserDescribesItsFields) {
  const std::string line = "192.0.2.1 - - [01/Mar/2026:09:00:00 +0000] `GET / HTTP/1.1` 200 -";
  EXPECT_EQ(known_after("{`type`:`parse_access_log`}", line),
            "struct<remote_addr:string,remote_user:string,time:timestamptz,method:string,path:string,protocol:string,status:int64,"
            "bytes:int64,referer:string,user_agent:string>");
  EXPECT_FALSE(run_one("{`type`:`parse_access_log`}", line, {}).contains("sluice.schema"));
  EXPECT_EQ(known_after("{`type`:`parse_syslog`},{`type`:`timestamp`,`field`:`time`,`from`:[`syslog`]},"
                        "{`type`:`keep_fields`,`fields`:[`time`,`proc_id`]},{`type`:`rename_fields`,`fields`:{`proc_id`:`pid`}}",
                        "<34>Mar 11 10:00:00 web1 sshd[7]: text"),
            "struct<pid:string,time:timestamptz>");
}

TEST(KnownTypes, AMergingParserKeepsTheOtherFields) {
  EXPECT_EQ(known_after(cast_of_day() + ",{`type`:`parse_container_log`,`field`:`log`,`target`:`.`}", kRowWithDay),
            "struct<day:string,time:timestamptz,stream:string,partial:boolean,message:string>");
  EXPECT_EQ(known_after(cast_of_day() + ",{`type`:`parse_container_log`,`field`:`log`}", kRowWithDay), "struct<day:string>");
}

TEST(KnownTypes, ConversionsDescribeTheirFields) {
  EXPECT_EQ(known_after(cast_of_day() + ",{`type`:`mask`,`fields`:[`id`]},{`type`:`timestamp`,`field`:`at`,`from`:[`unix`],`target`:`t`},"
                                        "{`type`:`timestamp`,`field`:`at`,`from`:[`unix`],`to`:`unix_ms`}",
                        kRowWithDay),
            "struct<day:string,id:string,t:timestamptz,at:int64>");
}

TEST(KnownTypes, AnUncertainOrOverwrittenFieldIsNotDescribed) {
  EXPECT_EQ(known_after("{`type`:`cast`,`fields`:{`day`:`string`},`when`:{`field`:`id`,`equals`:1}}", kRowWithDay), "none");
  EXPECT_EQ(known_after("{`type`:`mask`,`fields`:[`id`],`pattern`:`7`}", kRowWithDay), "none");
  EXPECT_EQ(known_after(cast_of_day() + ",{`type`:`add_fields`,`fields`:{`day`:5}}", kRowWithDay), "none");
  EXPECT_EQ(known_after(cast_of_day() + ',' + jq(".day = 5"), kRowWithDay), "none");
  EXPECT_EQ(known_after(jq(".") + ',' + cast_of_day(), kRowWithDay), "struct<day:string>");
}

TEST(KnownTypes, TheyCompleteADescriptionAndKeepItsKey) {
  EXPECT_EQ(known_after("{`type`:`mask`,`fields`:[`at`]}," + cast_of_day(), kRowWithDay,
                        {.headers = {{"sluice.schema", "key(id) struct<id:int32,at:int64>"}}}),
            "key(id) struct<id:int32,at:string,day:string>");
  EXPECT_EQ(
      known_after("{`type`:`add_fields`,`fields`:{`$headers.sluice.schema`:`key(id) struct<id:auto>`}}," + cast_of_day(), kRowWithDay),
      "key(id) struct<id:auto,day:string>");
}

TEST(KnownTypes, TheyHideNoDatabaseColumnsAndDescribeNoChangeEvent) {
  EXPECT_EQ(known_after(cast_of_day(), kRowWithDay, {.headers = {{"postgres.columns", "{`id`:[23,-1,1]}"}}}), "none");
  EXPECT_EQ(known_after(cast_of_day(), "{`op`:`c`,`after`:{`id`:1},`day`:1}"), "none");
  EXPECT_EQ(known_after(cast_of_day(), "TOMBSTONE"), "none");
}

}  // namespace
}  // namespace sluice::transform::test
