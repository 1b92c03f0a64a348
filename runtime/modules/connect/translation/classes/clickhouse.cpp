// SPDX-License-Identifier: Apache-2.0
// ClickHouse's ClickHouseSinkConnector.
#include <fmt/format.h>
#include <re2/re2.h>

#include "runtime/modules/connect/translation/classes/classes.hpp"

namespace sluice::connect {
namespace {

Properties take_clickhouse_pairs(Keys& keys, std::string_view key) {
  Properties pairs;
  for (const std::string& item : keys.take_list(key)) {
    const std::size_t equals = item.find('=');
    if (equals == std::string::npos || equals == 0 || equals + 1 == item.size()) {
      keys.refuse(key, "write each item as NAME=VALUE");
      continue;
    }
    const std::string_view text = item;
    pairs[std::string(trimmed(text.substr(0, equals)))] = trimmed(text.substr(equals + 1));
  }
  return pairs;
}

void translate_clickhouse_login(Job& job) {
  Keys& keys = job.keys;
  const std::string host = keys.take_embedded("hostname").value_or("");
  if (host.empty() || host.find_first_of("/@?# ") != std::string::npos)
    keys.refuse("hostname", "a host name is required, without a scheme or login");
  const bool uses_tls = keys.take_bool("ssl", false);
  job.plugin_config["url"] =
      fmt::format("{}://{}:{}", uses_tls ? "https" : "http", host, keys.take_integer("port", 1, 65'535).value_or(8443));
  job.plugin_config["database"] = keys.take_verbatim("database").value_or("default");
  job.plugin_config["username"] = keys.take_verbatim("username").value_or("default");
  if (const std::string password = keys.take_verbatim("password").value_or(""); !password.empty()) job.plugin_config["password"] = password;
  keys.only("jdbcConnectionProperties", {"", "?sslmode=strict", uses_tls ? "?ssl=true&sslmode=strict" : "?ssl=false"},
            "Sluice has no JDBC driver; `ssl` turns on TLS, with a verified certificate");
  keys.unsupported({"ssl_socket_sni"}, "Sluice sends `hostname` as the name of the server");
  keys.only("proxyType", {"IGNORE", "DIRECT"}, "remove the key, and set `proxy` in the imported file");
}

// A mapped name begins with `=` until the last step, so that no other entry takes it for a topic.
void route_to_clickhouse_tables(Job& job) {
  const auto route = [&](const std::string& regex, const std::string& replacement) {
    job.transforms.emplace_back(
        boost::json::object{{"type", "RegexRouter"}, {"name", "topic2TableMap"}, {"regex", regex}, {"replacement", replacement}});
  };
  const Properties tables = take_clickhouse_pairs(job.keys, "topic2TableMap");
  for (const auto& [topic, table] : tables) {
    if (table.find_first_of("$\\`") != std::string::npos) job.keys.refuse("topic2TableMap", "a table's name cannot contain $, \\ or `");
    route(RE2::QuoteMeta(topic), '=' + table);
  }
  if (!tables.empty()) route("=(.*)", "$1");
  job.plugin_config["table"] = "{kafka_topic}";
}

void translate_clickhouse_settings(Job& job) {
  job.plugin_config["ignore_unknown_fields"] = true;
  // As in the original, the server stores a default for a null, and cuts a time to its column's precision.
  boost::json::object settings;
  settings["input_format_null_as_default"] = "1";
  // The original writes a struct in RowBinary, where a number counts the ticks of a DateTime64.
  if (job.value_converter.has_schema) settings["input_format_read_datetime_number_as_raw_value"] = "1";
  job.plugin_config["truncate_times"] = true;
  job.plugin_config["truncate_decimals"] = true;
  for (const auto& [name, value] : take_clickhouse_pairs(job.keys, "clickhouseSettings")) {
    if (name == "input_format_skip_unknown_fields") {
      job.plugin_config["ignore_unknown_fields"] = value != "0" && value != "false";
    } else if (!name.contains("async_insert") && name != "wait_end_of_query") {  // the sink gathers rows, and waits for each insert
      settings[name] = value;
    }
  }
  job.plugin_config["settings"] = std::move(settings);
}

void translate_clickhouse_sink(Job& job) {
  Keys& keys = job.keys;
  job.plugin = "clickhouse_sink";
  job.value_format = boost::json::object{{"type", "nested_row"}, {"dialect", "clickhouse"}};
  const bool reads_text = keys.take_choice("insertFormat", {"none", "json"}) == "json";
  if (job.value_converter.kind == ConverterKind::kString && job.transforms.empty() && !reads_text)
    keys.refuse("insertFormat", "with StringConverter, Sluice supports only the format JSON");
  keys.harmless("customInsertFormat", "insertFormat decides");
  translate_clickhouse_login(job);
  route_to_clickhouse_tables(job);
  translate_clickhouse_settings(job);
  job.plugin_config["create_tables"] = false;
  keys.only("exactlyOnce", {"false"}, "Sluice keeps no state in ClickHouse Keeper, so a crash can repeat rows");
  keys.only("suppressTableExistenceException", {"false"}, "Sluice waits for a missing table, and does not drop its records");
  keys.only("enableDbTopicSplit", {"false"}, "a connector writes to one database");
  keys.only("dateTimeFormats", {""}, "the server reads times with date_time_input_format = best_effort");
  for (const char* key : {"auto.evolve", "debeziumCDCEnabled"})
    keys.only(key, {"false"}, "configure Sluice's own clickhouse_sink for this");
  for (const char* key : {"timeoutSeconds", "retryCount", "tableRefreshInterval", "bypass*", "buffer*", "ignorePartitionsWhenBatching",
                          "clickhouseClientInsertTimeoutMs", "reportInsertedOffsets", "client_version"})
    keys.harmless(key, "it tunes the original's batches and client");
  for (const char* key : {"zkPath", "zkDatabase", "keeperOnCluster", "tolerateStateMismatch", "dbTopicSplitChar", "proxyHost", "proxyPort",
                          "auto.evolve.*", "clusterName"})
    keys.harmless(key, "it belongs to a feature that is off");
}

}  // namespace

std::vector<ConnectorClass> clickhouse_classes() {
  return {{.names = {"com.clickhouse.kafka.connect.ClickHouseSinkConnector"}, .translate = translate_clickhouse_sink}};
}

}  // namespace sluice::connect
