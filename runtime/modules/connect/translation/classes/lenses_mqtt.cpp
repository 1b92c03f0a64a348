// SPDX-License-Identifier: Apache-2.0
// Lenses' MqttSourceConnector.
#include <fmt/format.h>
#include <re2/re2.h>

#include "runtime/modules/connect/translation/classes/classes.hpp"
#include "runtime/modules/connect/translation/shared_keys.hpp"

namespace sluice::connect {
namespace {

constexpr std::string_view kKcqlKey = "connect.mqtt.kcql";

struct KcqlStatement {
  std::string target{};
  std::string source{};
  bool reads_json = false;
};

KcqlStatement read_kcql(Keys& keys) {
  static const RE2 kStatement(R"((?is)INSERT\s+INTO\s+(`[^`]+`|[^\s;`]+)\s+SELECT\s+\*\s+FROM\s+(`[^`]+`|[^\s;`'",]+))"
                              R"((?:\s+WITHCONVERTER\s*=\s*(`[^`]+`|[\w.]+))?\s*(.*?)[\s;]*)");
  static const RE2 kConverter(R"((?:com\.datamountaineer|io\.lenses)\.streamreactor\.connect\.converters\.source\.)"
                              R"((Bytes|JsonSimple)Converter)");
  static const RE2 kClause(R"(^([A-Za-z_]{1,40}))");
  KcqlStatement out;
  std::string converter;
  std::string rest;
  std::string word;
  if (!RE2::FullMatch(keys.require(kKcqlKey), kStatement, &out.target, &out.source, &converter, &rest)) {
    keys.refuse(kKcqlKey, "the statement must be INSERT INTO topic SELECT * FROM mqtt_topic; Sluice has no UPSERT or list of fields");
    return {};
  }
  for (std::string* name : {&out.target, &out.source, &converter}) std::erase(*name, '`');
  if (rest.starts_with(';')) {
    keys.refuse(kKcqlKey, "Sluice runs one statement; make a connector for each");
  } else if (!rest.empty()) {
    if (!RE2::PartialMatch(rest, kClause, &word)) word = "the text after the MQTT topic";
    keys.refuse(kKcqlKey, fmt::format("Sluice does not support {}; the only clause is WITHCONVERTER=`class`", word));
  } else if (out.target == "$") {
    keys.refuse(kKcqlKey, "Sluice does not support the target `$`; name one topic");
  } else if (!converter.empty() && !RE2::FullMatch(converter, kConverter, &word)) {
    keys.refuse(kKcqlKey, "WITHCONVERTER must be the full name of Lenses' BytesConverter or JsonSimpleConverter");
  }
  out.reads_json = word == "JsonSimple";
  return out;
}

void translate_lenses_client(Job& job) {
  Keys& keys = job.keys;
  constexpr std::string_view kHosts = "connect.mqtt.hosts";
  const std::string uri = keys.take_verbatim(kHosts).value_or("");
  const bool uses_tls = uri.starts_with("ssl://");
  if (uri.contains('@') || uri.contains('?')) {
    keys.refuse(kHosts, "the value cannot contain a login or a query; set connect.mqtt.username and connect.mqtt.password");
  } else if (uri.contains(',')) {
    keys.refuse(kHosts, "Sluice connects to one broker");
  } else if (uses_tls || uri.starts_with("tcp://")) {
    job.plugin_config["address"] = uri.substr(6, uri.find('/', 6) - 6);
  } else {
    keys.refuse(kHosts, "the value must begin with tcp:// or ssl://; Sluice has no WebSockets");
  }
  job.plugin_config["protocol"] = "3.1.1";
  const auto copy = [&](std::string_view key, boost::json::object& table, std::string_view setting) {
    if (const std::string value = keys.take_verbatim(key).value_or(""); !value.empty()) table[setting] = value;
  };
  copy("connect.mqtt.username", job.plugin_config, "username");
  copy("connect.mqtt.password", job.plugin_config, "password");
  copy("connect.mqtt.client.id", job.plugin_config, "client_id");
  if (uses_tls) {
    boost::json::object& tls = subtable(job.plugin_config, "tls");
    tls["enabled"] = true;
    copy("connect.mqtt.ssl.ca.cert", tls, "ca_file");
    copy("connect.mqtt.ssl.cert", tls, "cert_file");
    copy("connect.mqtt.ssl.key", tls, "key_file");
  } else {
    keys.unsupported({"connect.mqtt.ssl.ca.cert", "connect.mqtt.ssl.cert", "connect.mqtt.ssl.key"},
                     "certificates need an ssl:// address in connect.mqtt.hosts");
  }
  keys.only("connect.mqtt.service.quality", {"0", "1"}, "Sluice uses QoS 1, so a message can arrive twice");
  keys.harmless("connect.mqtt.clean", "Sluice loses no message that a clean session would deliver");
  keys.only("connect.mqtt.process.duplicates", {"true"}, "Sluice keeps a resent message, because it may be the only copy");
  keys.unsupported({"connect.source.converters", "connect.mqtt.source.converters"}, "name the converter in the WITHCONVERTER clause");
  keys.only("connect.mqtt.share.replicate", {"false"}, "Sluice runs one subscriber for each connector");
  for (const char* key : {"connect.mqtt.timeout", "connect.mqtt.keep.alive", "connect.mqtt.polling.timeout"})
    keys.harmless(key, "it tunes the MQTT client");
  for (const char* key : {"connect.mqtt.log.message", "connect.progress.enabled"}) keys.harmless(key, "it only affects logging");
}

void translate_lenses_source(Job& job) {
  Keys& keys = job.keys;
  job.plugin = "mqtt_source";
  translate_lenses_client(job);
  const KcqlStatement statement = read_kcql(keys);
  job.plugin_config["topics"] = boost::json::array{boost::json::string(statement.source)};
  job.plugin_config["include_timestamp"] = true;
  job.streams.emplace_back(keys.is_refused(kKcqlKey) ? boost::json::object() : stream_entry(keys, kKcqlKey, statement.target));

  const std::string_view package = keys.peek("connector.class").value_or("").starts_with("com.") ? "com.datamountaineer" : "io.lenses";
  job.key_format =
      boost::json::object{{"type", "MsgKeyConverter"}, {"schema.name", fmt::format("{}.streamreactor.common.converters.MsgKey", package)}};
  job.value_format = statement.reads_json ? boost::json::value("JsonSimpleConverter")
                                          : required_value_format(job, job.value_converter, ConverterKind::kBytes);
  // Lenses drops a message that it cannot convert.
  if (!keys.take_bool("connect.mqtt.converter.throw.on.error", false) && statement.reads_json) {
    boost::json::object& failure = subtable(job.settings, "failure");
    failure["record"] = "dead_letter";
    subtable(failure, "dead_letter")["max_ratio"] = 1.0;
  }
  if (!job.transforms.empty() || keys.is_refused(kKcqlKey)) return;
  if (job.key_converter.kind == ConverterKind::kBytes)
    keys.refuse("key.converter", "ByteArrayConverter cannot write the key, which is a struct, in Connect either; use JsonConverter");
  if (statement.reads_json && job.value_converter.kind == ConverterKind::kBytes)
    keys.refuse("value.converter", "ByteArrayConverter cannot write parsed JSON, in Connect either; remove WITHCONVERTER");
  if (!statement.reads_json && job.value_converter.kind == ConverterKind::kString)
    keys.refuse("value.converter", "with StringConverter, Connect writes the addresses of Java objects; use ByteArrayConverter");
}

}  // namespace

std::vector<ConnectorClass> lenses_classes() {
  return {{{"io.lenses.streamreactor.connect.mqtt.source.MqttSourceConnector",
            "com.datamountaineer.streamreactor.connect.mqtt.source.MqttSourceConnector"},
           true,
           translate_lenses_source}};
}

}  // namespace sluice::connect
