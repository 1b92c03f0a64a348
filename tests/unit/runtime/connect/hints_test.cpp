// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/hints.hpp"

#include <gtest/gtest.h>

#include "runtime/config/schemas.hpp"

namespace sluice::connect {
namespace {

std::string posted_hint(const std::string& type, const std::string& message, const std::string& text = "") {
  config::Schema plugin{.name = "plugin_config", .kind = config::Kind::kTable};
  for (const char* name : {"timeout", "host", "query", "table", "replace_nul", "cursor_time_zone"})
    plugin.members.push_back({.name = name});
  plugin.members.push_back({.name = "tls", .kind = config::Kind::kTable, .members = {{.name = "ca_file"}, {.name = "verify_hostname"}}});
  const Properties posted{{"name", "job"}, {"connector.class", type}};
  const AdvisedSchemas settings{config::connector_schema(), [&]() -> const config::Schema& { return plugin; }};
  std::string once = with_connect_keys(text, message, posted, settings);
  EXPECT_EQ(with_connect_keys(message.empty() ? once : text, message.empty() ? "" : once, posted, settings), once);
  return once;
}

std::string settings_without_key(const std::string& type, const std::string& message) {
  const std::string hint = posted_hint(type, message);
  constexpr std::string_view kLead = "No Connect key sets ";
  if (!hint.contains(kLead)) return "";
  const std::size_t start = hint.find(kLead) + kLead.size();
  return hint.substr(start, hint.find(':', start) - start);
}

TEST(PostedHints, NameTheKeyOfTheClass) {
  EXPECT_EQ(posted_hint("S3Sink", "set aws.region"), "set aws.region. In Connect, `aws.region` is `s3.region`.");
  EXPECT_EQ(posted_hint("JdbcSource", "Check `table` or `query`."), "Check `table` or `query`. In Connect, `table` is `table.whitelist`.");
  EXPECT_EQ(posted_hint("FileStreamSink", "", "`plugin_config.path` is empty"),
            "`plugin_config.path` is empty. In Connect, `path` is `file`.");
}

TEST(PostedHints, DoNotDependOnTheWording) {
  for (const std::string hint :
       {"Check `host`.", "`host` may be wrong.", R"(Try `host = "db"`.)", "Run DROP USER `slot`. Then see `host`."})
    EXPECT_EQ(posted_hint("MySqlConnector", hint), hint + " In Connect, `host` is `database.hostname`.");
}

TEST(PostedHints, AssumeTheDefaultsOfTheSchema) {
  EXPECT_EQ(config::connector_schema().find("stall_after")->default_toml, R"("30s")");
  EXPECT_EQ(config::connector_schema().find("max_record_bytes")->default_toml, R"("8MiB")");
  EXPECT_EQ(config::connector_schema().find("max_record_bytes")->maximum, 8 << 20);
}

TEST(PostedHints, SayHowToChangeASettingWithoutAKey) {
  EXPECT_EQ(posted_hint("MongoSink", "fix it, or set failure.transient"),
            "fix it, or set failure.transient. No Connect key sets `failure.transient`: run `sluice connector show job > job.toml`, edit "
            "that file, and run `sluice connector apply job.toml`. The connector keeps its offsets, but Connect's API no longer lists it.");
  EXPECT_EQ(settings_without_key("JdbcSink", "Look for locks in pg_stat_activity, or raise `timeout`."), "`plugin_config.timeout`");
  EXPECT_EQ(settings_without_key("JdbcSink", R"(Or set isolation = "process".)"), "`isolation`");
  EXPECT_EQ(settings_without_key("JdbcSink", "Fix it. `replace_nul = true` accepts it."), "`plugin_config.replace_nul`");
  EXPECT_EQ(settings_without_key("JdbcSource", "Check `cursor_time_zone`."), "`plugin_config.cursor_time_zone`");
  EXPECT_EQ(settings_without_key("S3Sink", "name the file in ca_file; check ca_file"), "`plugin_config.tls.ca_file`");
  EXPECT_EQ(settings_without_key("MySqlConnector", "set `tls.ca_file` to ca.pem, and `tls.verify_hostname = false`."),
            "`plugin_config.tls.ca_file` or `plugin_config.tls.verify_hostname`");
}

TEST(PostedHints, KeepNamesThatResembleSettings) {
  EXPECT_EQ(posted_hint("MySqlConnector", "", "the column `host` is missing"), "the column `host` is missing");
  for (const char* message : {"Create `slot`.`tables`.", "Run GRANT SELECT (`key`, `host`) ON `a`.`b` TO c.",
                              "check host and port in the URL", "`", "...", "`.`", ""})
    EXPECT_EQ(posted_hint("MySqlConnector", message), message);
}

}  // namespace
}  // namespace sluice::connect
