// SPDX-License-Identifier: Apache-2.0
// Situations from public reports about the transforms of other products.
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

// github.com/scylladb/scylla-cdc-source-connector/issues/27
TEST(ReportedSteps, MaskOfAColumnThatIsInsideTheEnvelopeReachesIt) {
  check("{`type`:`mask`,`fields`:`ssn`}",
        {{"{`op`:`c`,`before`:null,`after`:{`ssn`:{`value`:`1`}}}", "{`op`:`c`,`before`:null,`after`:{`ssn`:`***`}}"}});
}

// github.com/apache/camel-kamelets/pull/2995
TEST(ReportedSteps, RenameOfANestedFieldWorksOrIsReported) {
  check("{`type`:`rename_fields`,`fields`:{`message.Hola`:`message.Hi`}}", {{"{`message`:{`Hola`:1}}", "{`message`:{`Hi`:1}}"}});
  const auto chain = chain_of("{`type`:`rename_fields`,`fields`:{`Hola`:`Hi`}}");
  run_batch(*chain, {"{`message`:{`Hola`:1}}"});
  EXPECT_EQ(chain->take_field_reports().at(0).similar, "message.Hola");
}

// github.com/vectordotdev/vector/issues/4394
TEST(ReportedSteps, RenameOfAFieldWithDotsInItsName) {
  check("{`type`:`rename_fields`,`fields`:{`log.origin.file.name`:`file`}}",
        {{"{`log.origin`:{`file.name`:`a`}}", "{`log.origin`:{},`file`:`a`}"}});
}

// github.com/vectordotdev/vector/issues/7322
TEST(ReportedSteps, KeepFieldsRemovesArrays) {
  check("{`type`:`keep_fields`,`fields`:`foo`}", {{"{`foo`:2,`bar`:[1,2,3],`baz`:true}", "{`foo`:2}"}});
}

// github.com/redpanda-data/connect/issues/749
TEST(ReportedSteps, TextThatStartsWithJsonIsNotCut) {
  check("{`type`:`mask`,`fields`:`.`,`pattern`:`x`}", {{"123foo", "123foo"}, {"{} foo", "{} foo"}});
  check("{`type`:`parse_json`}", {{"123foo", "!invalid JSON"}});
}

// github.com/redpanda-data/connect/issues/326
TEST(ReportedSteps, PayloadIsANumberWithAPlusSign) {
  check("{`type`:`filter`,`keep`:{`field`:`.`,`greater_than`:4.9}},{`type`:`cast`,`fields`:{`.`:`number`}}",
        {{"+0.4934484E+01", "0.4934484e+01"}});
}

// github.com/apache/kafka/pull/8280
TEST(ReportedSteps, KeyFieldIsAddedToTombstonesToo) {
  EXPECT_EQ(run_one("{`type`:`add_fields`,`fields`:{`$key.region`:1}}", "TOMBSTONE", {.key = "{`id`:42}"}),
            "TOMBSTONE key={`id`:42,`region`:1}");
}

// github.com/debezium/debezium/pull/1339
TEST(ReportedSteps, DeleteThatBecomesATombstoneGetsItsHeaders) {
  EXPECT_EQ(run_one("{`type`:`unwrap_envelope`,`copy`:{`$headers.__op`:`op`}}", "{`op`:`d`,`before`:{`id`:1}}", {.key = "1"}),
            "TOMBSTONE key=1 __op:d");
}

// github.com/debezium/debezium/pull/6039
TEST(ReportedSteps, NullDoesNotBecomeTheColumnsDefault) {
  check("{`type`:`unwrap_envelope`},{`type`:`cast`,`fields`:{`n`:`number`}}",
        {{"{`schema`:{`fields`:[{`field`:`n`,`default`:1.0}]},`payload`:{`op`:`c`,`after`:{`n`:null}}}", "{`n`:null}"}});
}

// github.com/artie-labs/transfer/pull/260
TEST(ReportedSteps, UnchangedHstoreColumnIsNotWritten) {
  check("{`type`:`unwrap_envelope`}",
        {{"{`op`:`u`,`after`:{`id`:1,`h`:{`__debezium_unavailable_value`:`__debezium_unavailable_value`}}}", "{`id`:1}"}});
}

}  // namespace sluice::transform::test
