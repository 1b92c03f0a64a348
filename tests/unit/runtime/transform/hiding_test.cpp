// SPDX-License-Identifier: Apache-2.0
// A step that hides a field reaches every copy that the record has of it.
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

std::string hiding(const std::string& type, const std::string& fields, const std::string& more = "") {
  return "{`type`:`" + type + "`,`fields`:[" + fields + "]" + (type == "hash" ? ",`secret`:`k`" : "") + more + "}";
}

// The hash of "ann", in backticks.
std::string hashed_ann() {
  return run_one(hiding("hash", "`a`"), "{`a`:`ann`}", {}).substr(5, 66);
}

constexpr const char* kEmailUpdate = "{`op`:`u`,`before`:{`id`:1,`email`:`ann`},`after`:{`id`:1,`email`:`ann`}}";

TEST(HiddenFields, NoEnvelopeKeepsACopy) {
  const std::vector<std::string> events{
      kEmailUpdate,
      "{`op`:`d`,`before`:{`id`:1,`email`:`ann`},`after`:null}",
      "{`schema`:{},`payload`:" + std::string(kEmailUpdate) + "}",
      R"({`op`:`c`,`after`:{`_id`:`1`,`doc`:`{\`email\`:\`ann\`}`},`source`:{`connector`:`mongodb`,`table`:`t`}})",
      R"({`op`:`u`,`before`:`{\`email\`:\`ann\`}`,`after`:null,`updateDescription`:{`updatedFields`:`{\`email\`:\`ann\`}`}})",
      ("{`operationType`:`update`,`fullDocument`:{`email`:`ann`},`fullDocumentBeforeChange`:{`email`:`ann`},"
       "`updateDescription`:{`updatedFields`:{`email`:`ann`,`email.0`:`ann`}}}"),
      R"({`schema`:{},`payload`:`{\`operationType\`:\`insert\`,\`fullDocument\`:{\`email\`:\`ann\`}}`})"};
  for (const char* const type : {"mask", "hash", "delete_fields"}) {
    for (const char* const path : {"`after.email`", "`email`", "`fullDocument.email`", "`payload.after.email`", "`[*].email`"}) {
      const auto chain = chain_of(hiding(type, path));
      for (const std::string& shown : run_batch(*chain, events))
        EXPECT_TRUE(shown.starts_with('{') && !shown.contains("ann")) << type << ' ' << path << ": " << shown;
      for (const FieldReport& report : chain->take_field_reports()) EXPECT_TRUE(report.found) << type << ' ' << path;
    }
  }
}

TEST(HiddenFields, ACopyThatTheChainNamesIsHashedOnce) {
  const std::string row = "{`id`:1,`email`:" + hashed_ann() + "}";
  const std::string expected = "{`op`:`u`,`before`:" + row + ",`after`:" + row + "} key={`email`:" + hashed_ann() + "}";
  const std::string after = hiding("hash", "`after.email`");
  for (const std::string& steps :
       {after, hiding("hash", "`after.email`,`before.email`,`$key.email`"), hiding("hash", "`[*].email`"),
        hiding("hash", "`email`,`after.email`"), after + "," + hiding("hash", "`before.email`") + "," + hiding("hash", "`$key.email`"),
        after + "," + hiding("hash", "`email`"),
        hiding("hash", "`after.email`,`before.email`", ",`when`:{`field`:`op`,`equals`:`c`}") + "," + after}) {
    EXPECT_EQ(run_one(steps, kEmailUpdate, {.key = "{`email`:`ann`}"}), expected) << steps;
    EXPECT_EQ(run_one(steps, "TOMBSTONE", {.key = "{`email`:`ann`}"}), "TOMBSTONE key={`email`:" + hashed_ann() + "}") << steps;
  }
}

TEST(HiddenFields, OtherDataStays) {
  const Metadata keyed{.key = "{ `id`: 1 }"};
  EXPECT_EQ(run_one(hiding("mask", "`after.phone`"), kEmailUpdate, keyed), std::string(kEmailUpdate) + " key={ `id`: 1 }");
  EXPECT_EQ(run_one(hiding("delete_fields", "`before.email`,`before.id`"), kEmailUpdate, keyed),
            "{`op`:`u`,`before`:{},`after`:{`id`:1,`email`:`ann`}} key={ `id`: 1 }");
  EXPECT_EQ(run_one(hiding("delete_fields", "`id`"), "{`id`:1}", keyed), "{} key={ `id`: 1 }");
  EXPECT_EQ(run_one(hiding("delete_fields", "`ts_us`,`source`"), "{`op`:`c`,`after`:{`ts_us`:1,`source`:2}}", {}),
            "{`op`:`c`,`after`:{`ts_us`:1,`source`:2}}");
  EXPECT_EQ(run_one(hiding("mask", "`after.id`"), "{`id`:1}", keyed), "{`id`:1} key={ `id`: 1 }");
  EXPECT_EQ(run_one("{`type`:`add_fields`,`copy`:{`id`:`after.id`}}," + hiding("hash", "`id`"), "TOMBSTONE", keyed),
            "TOMBSTONE key={ `id`: 1 }");
  EXPECT_EQ(
      run_one(hiding("delete_fields", "`fullDocument._id`"), "{`operationType`:`insert`,`fullDocument`:{`_id`:1}}", {.key = "{`_id`:1}"}),
      "{`operationType`:`insert`,`fullDocument`:{}} key={`_id`:1}");
}

TEST(HiddenFields, RenamedFieldsAndItemsAreFollowed) {
  check("{`type`:`rename_fields`,`fields`:{`after.email`:`after.mail`}}," + hiding("mask", "`after.mail`"),
        {{kEmailUpdate, "{`op`:`u`,`before`:{`id`:1,`email`:`***`},`after`:{`id`:1,`mail`:`***`}}"}});
  check(hiding("delete_fields", "`after.a[0]`,`after.a[1]`"), {{"{`op`:`d`,`before`:{`a`:[1,2,3]}}", "{`op`:`d`,`before`:{`a`:[3]}}"}});
  const auto update = [](const std::string& fields) {
    return "{`operationType`:`update`,`documentKey`:{},`updateDescription`:{`updatedFields`:{" + fields + "}}}";
  };
  EXPECT_EQ(run_one(hiding("mask", "`fullDocument.to.mail`"), update("`to.0.mail`:1,`to.1`:{`mail`:2},`to.2.n`:3,`mail`:4"), {}),
            update("`to.0.mail`:`***`,`to.1`:{`mail`:`***`},`to.2.n`:3,`mail`:4"));
}

TEST(HiddenFields, AMaskedKeyIsRemovedInsteadOfMergingRows) {
  const Metadata moved{.key = "{`email`:`ann`}", .headers = {{"__debezium.oldkey", "{`email`:`anne`}"}}};
  for (const std::string& step : {hiding("mask", "`after.email`"), hiding("mask", "`.`", ",`pattern`:`^anne?$`")}) {
    EXPECT_EQ(run_one(step, "{`op`:`c`,`after`:{`email`:`ann`}}", moved),
              "{`op`:`c`,`after`:{`email`:`***`}} __debezium.oldkey:{`email`:`***`} sluice.hidden_key:email");
  }
  EXPECT_EQ(run_one(hiding("mask", "`after.email`"), "TOMBSTONE", {.key = "{`schema`:{},`payload`:{`email`:`ann`}}"}),
            "TOMBSTONE sluice.hidden_key:email");
  EXPECT_EQ(run_one(hiding("mask", "`email`"), "{`email`:`ann`}", {.key = "{`email`:`ann`}"}), "{`email`:`***`} sluice.hidden_key:email");
  EXPECT_EQ(run_one("{`type`:`set_key`,`field`:`id`}", "{`id`:1}", {.headers = {{"sluice.hidden_key", "email"}}}), "{`id`:1} key=1");
  EXPECT_EQ(run_one(hiding("mask", "`email`") + ",{`type`:`set_key`,`field`:`$key.id`}", "{}", {.key = "{`id`:1,`email`:`ann`}"}),
            "{} key=1");
  const std::string inserted = "{`_id`:{`_data`:`616E6E`},`operationType`:`delete`,`documentKey`:{`_id`:`ann`}}";
  const std::string shown = run_one(hiding("hash", "`fullDocument._id`"), inserted, {.key = "{`_id`:`ann`}"});
  EXPECT_TRUE(shown.ends_with("key={`_id`:" + hashed_ann() + "}") && !shown.contains("ann") && !shown.contains("616E6E")) << shown;
}

TEST(HiddenFields, AConditionIsTestedOnTheOldRowAndForATombstone) {
  check(hiding("mask", "`after.email`", ",`when`:{`field`:`after.id`,`equals`:1}"),
        {{"{`op`:`d`,`before`:{`id`:1,`email`:`ann`},`after`:null}", "{`op`:`d`,`before`:{`id`:1,`email`:`***`},`after`:null}"},
         {"{`op`:`d`,`before`:{`id`:2,`email`:`bob`},`after`:null}", "{`op`:`d`,`before`:{`id`:2,`email`:`bob`},`after`:null}"}});
  for (const std::string field : {"id", "after.id", "payload.after.id"}) {
    const std::string mask = hiding("mask", "`email`", ",`when`:{`field`:`" + field + "`,`equals`:1}");
    for (const std::string& shown : run_batch(*chain_of(mask), {kEmailUpdate, "{`schema`:{},`payload`:" + std::string(kEmailUpdate) + "}"}))
      EXPECT_TRUE(shown.starts_with('{') && !shown.contains("ann")) << field << ": " << shown;
  }
  const std::string step = hiding("hash", "`after.email`", ",`when`:{`field`:`source.table`,`equals`:`users`}");
  const auto tombstone_of = [&](const std::string& table) {
    return run_one(step, "TOMBSTONE", {.key = "{`email`:`ann`}", .headers = {{"sluice.table", "{`name`:`" + table + "`}"}}});
  };
  EXPECT_TRUE(tombstone_of("users").contains(hashed_ann()));
  EXPECT_TRUE(tombstone_of("lists").contains("`ann`"));
}

TEST(HiddenFields, DeletingAFieldLeavesTheKey) {
  const Metadata keyed{.key = "{`id`:1}"};
  const std::string step = hiding("delete_fields", "`after.id`");
  EXPECT_EQ(run_one(step, kEmailUpdate, keyed), "{`op`:`u`,`before`:{`email`:`ann`},`after`:{`email`:`ann`}} key={`id`:1}");
  EXPECT_EQ(run_one(step, "TOMBSTONE", keyed), "TOMBSTONE key={`id`:1}");
}

TEST(HiddenFields, APatternOverARowSparesGeneratedIds) {
  const std::string pattern = ",`pattern`:`[0-9]{12,16}`";
  for (const std::string id : {"65a1b2c3d4567890123456ab", "123e4567-e89b-12d3-a456-426614174000"}) {
    const std::string key = "{`_id`:`" + id + "`}";
    const std::string shown_key = " key=" + key;
    const std::string event = "{`op`:`c`,`after`:{`_id`:`" + id + "`,`doc`:{}},`source`:{`connector`:`mongodb`,`table`:`t`}}";
    EXPECT_EQ(run_one(hiding("mask", "`after.doc`", pattern), event, {.key = key}), event + shown_key);
    const std::string change = "{`op`:`c`,`after`:{}}";
    EXPECT_EQ(run_one(hiding("mask", "`.`", pattern), change, {.key = key}), change + shown_key);
    EXPECT_EQ(run_one(hiding("mask", "`.`", pattern), change, {.key = "{`id`:`" + id + "`,`card`:4111111111111111}"}),
              change + " sluice.hidden_key:card");
    const Metadata row{.key = key, .headers = {{"postgres.columns", "{}"}}};
    EXPECT_TRUE(run_one(hiding("mask", "`.`", pattern), key, row).starts_with(key + shown_key));
    EXPECT_FALSE(run_one(hiding("mask", "`.`", ",`pattern`:`[-0-9a-f]{24,}`"), key, row).contains(id));
    EXPECT_EQ(run_one(hiding("mask", "`_id`", pattern), "{}", {.key = key}), "{} sluice.hidden_key:_id");
  }
}

TEST(HiddenFields, APartialRowLeavesAConditionUndecided) {
  const std::string in_eu = "{`field`:`after.c`,`equals`:`EU`}";
  const std::string step = hiding("hash", "`after.id`", ",`when`:" + in_eu);
  const auto of_table = [](const std::string& columns) {
    return Metadata{.key = "{`id`:`ann`}", .headers = {{"sluice.table", "{`name`:`t`}"}, {"postgres.columns", columns}}};
  };
  const Metadata table = of_table("{`id`:[],`c`:[]}");
  const auto deleted = [](const std::string& more) { return "{`op`:`d`,`before`:{`id`:`ann`" + more + "},`after`:null}"; };
  EXPECT_TRUE(run_one(step, deleted(""), table).contains("cannot tell whether to hide the key"));
  EXPECT_TRUE(run_one(step, deleted(",`c`:null"), {.key = table.key}).contains("cannot tell whether to hide the key"));
  EXPECT_TRUE(run_one(step, deleted(",`c`:`EU`"), table).contains("key={`id`:" + hashed_ann()));
  const std::string of_other_table = hiding("hash", "`after.id`", ",`when`:{`all`:[" + in_eu + ",{`field`:`op`,`equals`:`c`}]}");
  for (const std::string& shown : {run_one(step, deleted(",`c`:`US`"), table), run_one(step, deleted(",`c`:null"), table),
                                   run_one(step, deleted(""), of_table("{`id`:[]}")), run_one(of_other_table, deleted(""), table)})
    EXPECT_TRUE(shown.contains("`before`:{`id`:`ann`") && shown.contains("key={`id`:`ann`}")) << shown;
  for (const std::string& other : {step, hiding("hash", "`after.id`", ",`when`:{`field`:`source.db`,`equals`:`shop`}")})
    EXPECT_EQ(run_one(other, "TOMBSTONE", {.key = table.key}), "TOMBSTONE sluice.hidden_key:id");
  const std::string update = "{`operationType`:`update`,`documentKey`:{},`updateDescription`:{`updatedFields`:{`email`:";
  check(hiding("mask", "`fullDocument.email`", ",`when`:{`field`:`fullDocument.country`,`equals`:`EU`}"),
        {{update + "`ann`}}}", update + "`***`}}}"}, {update + "`ann`}},`fullDocument`:{}}", update + "`ann`}},`fullDocument`:{}}"}});
}

TEST(HiddenFields, ALineThatAParserHasKeptIsMaskedToo) {
  const auto after_parser = [](const std::string& parser) {
    return "{`type`:`" + parser + "`,`field`:`line`,`target`:`.`}," + hiding("mask", "`user`");
  };
  check(after_parser("parse_logfmt"), {{"{`line`:`user=ann to=anna`}", "{`line`:`user=*** to=anna`,`user`:`***`,`to`:`anna`}"},
                                       {R"({`line`:`user=\`a\\\`n\``})", R"({`line`:`user=\`***\``,`user`:`***`})"}});
  check(after_parser("parse_json"), {{R"({`line`:`{\`user\`:\`\\u0061nn\`}`})", R"({`line`:`{\`user\`:\`***\`}`,`user`:`***`})"}});
}

TEST(HiddenFields, TheKeyOrHeaderThatAFieldComesFromIsHiddenToo) {
  const std::string rule = "`event`:{`time`:``,`origin`:{`ip`:`$key`,`user`:`$headers.user`}},";
  const Metadata sender{.key = "ann", .headers = {{"user", "ann"}}};
  EXPECT_EQ(run_one(hiding("mask", "`ip`,`user`"), "hello", sender, rule),
            "{`message`:`hello`,`ip`:`***`,`user`:`***`} user:*** sluice.hidden_key:ip");
  EXPECT_EQ(run_one(hiding("mask", "`ip`,`user`"), "{`ip`:1}", sender, rule), "{`ip`:`***`} key=ann user:ann");
  const Metadata described{.key = "ann", .headers = {{"sluice.schema", "key(`email`) struct<`email`: auto>"}}};
  EXPECT_FALSE(run_one(hiding("hash", "`email`"), "{`email`:`ann`}", described).contains("ann"));
}

TEST(HiddenFields, ADocumentInBsonFailsTheRecord) {
  const std::string event = "{`op`:`c`,`after`:{`_id`:`1`,`_sluice_bson`:`BQ==`},`source`:{`connector`:`mongodb`,`table`:`t`}}";
  for (const std::string& step :
       {hiding("mask", "`after.doc.email`"), hiding("delete_fields", "`email`"), hiding("mask", "`.`", ",`pattern`:`@`")})
    check(step, {{event, "!raw_bson = false"}});
  check(hiding("delete_fields", "`source.db`,`ts_ms`"), {{event, event}});
}

}  // namespace
}  // namespace sluice::transform::test
