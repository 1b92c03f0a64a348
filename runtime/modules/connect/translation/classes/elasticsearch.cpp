// SPDX-License-Identifier: Apache-2.0
// Confluent's Elasticsearch sink, and Aiven's OpenSearch sink, which began as a fork of it.
#include <fmt/format.h>

#include <algorithm>

#include "runtime/modules/connect/translation/classes/classes.hpp"

namespace sluice::connect {
namespace {

void translate_search_urls(Job& job, std::string_view default_scheme) {
  constexpr std::string_view kKey = "connection.url";
  const std::string list = job.keys.take_verbatim(kKey).value_or("");
  boost::json::array urls;
  for (std::size_t at = 0; at < list.size();) {
    const std::size_t end = std::min(list.find(',', at), list.size());
    const std::string_view url = trimmed(std::string_view(list).substr(at, end - at));
    if (!url.empty()) urls.emplace_back(fmt::format("{}{}", url.contains("://") || has_reference(url) ? "" : default_scheme, url));
    at = end + 1;
  }
  if (urls.empty()) return job.keys.refuse(kKey, "is required");
  if (list.contains('@')) return job.keys.refuse(kKey, "cannot contain a login; set connection.username and connection.password");
  job.plugin_config["url"] = urls.front();
  urls.erase(urls.begin());
  if (!urls.empty()) job.plugin_config["failover_urls"] = std::move(urls);
}

void translate_search_connection(Job& job, bool uses_tls) {
  translate_search_urls(job, uses_tls ? "https://" : "http://");
  const auto user = job.keys.take_verbatim("connection.username");
  const auto password = job.keys.take_verbatim("connection.password");
  if (user && password && !user->empty()) {
    job.plugin_config["username"] = *user;
    job.plugin_config["password"] = *password;
  }
  for (const char* key : {"batch.size", "max.in.flight.requests", "max.buffered.records", "linger.ms", "flush.timeout.ms"})
    job.keys.harmless(key, "Sluice forms its own batches");
  for (const char* key : {"max.retries", "retry.backoff.ms", "connection.timeout.ms", "read.timeout.ms"})
    job.keys.harmless(key, "Sluice has its own timeouts, and retries until the server responds");
}

// `prefix` comes before the names of Kafka's ssl.* settings.
void refuse_search_tls_options(Keys& keys, std::string_view prefix) {
  for (const char* option : {"truststore.certificates", "keystore.key", "keystore.certificate.chain", "cipher.suites", "enabled.protocols",
                             "engine.factory.class", "provider"})
    keys.unsupported({fmt::format("{}ssl.{}", prefix, option)},
                     "Sluice reads certificates from PEM files, and negotiates TLS 1.2 or later");
}

void translate_elastic_tls(Job& job, bool uses_tls) {
  if (!uses_tls) return job.keys.harmless("elastic.https.*", "applies only with elastic.security.protocol = SSL");
  for (const auto& [store, setting] : {std::pair("truststore", "ca_file"), std::pair("keystore", "cert_file")}) {
    const std::string prefix = fmt::format("elastic.https.ssl.{}.", store);
    const std::string file = job.keys.take_verbatim(prefix + "location").value_or("");
    if (job.keys.take(prefix + "type", "JKS") != "PEM" && !file.empty())
      job.keys.refuse(prefix + "type", "must be PEM; export the store's content to a PEM file");
    if (!file.empty()) subtable(job.plugin_config, "tls")[setting] = file;
  }
  if (const auto password = job.keys.take_verbatim("elastic.https.ssl.key.password"))
    subtable(job.plugin_config, "tls")["key_password"] = *password;
  job.keys.only("elastic.https.ssl.endpoint.identification.algorithm", {"https"}, "Sluice always verifies the server's name");
  job.keys.only("elastic.https.ssl.protocol", {"TLS", "TLSv1.2", "TLSv1.3"}, "Sluice negotiates TLS 1.2 or later");
  refuse_search_tls_options(job.keys, "elastic.https.");
}

// Reads a flag such as key.ignore, which the key "topic." + flag turns on for some topics.
bool take_search_flag(Job& job, const std::string& flag) {
  const bool for_all = job.keys.take_bool(flag, false);
  const std::vector<std::string> listed = job.keys.take_list("topic." + flag);
  if (for_all || listed.empty()) return for_all;
  const auto is_listed = [&](const std::string& topic) { return std::ranges::count(listed, topic) > 0; };
  if (job.topics.empty() || !job.transforms.empty() || !std::ranges::all_of(job.topics, is_listed))
    job.keys.refuse("topic." + flag, fmt::format("one connector treats all its topics alike; use a second connector with {} = true", flag));
  return true;
}

void use_key_as_document_id(Job& job) {
  job.plugin_config["id"] = "{key}";
  if (job.key_converter.kind == ConverterKind::kString && job.transforms.empty()) {
    job.key_format = job.key_converter.format;
    return;
  }
  job.key_format = json_converter(false);
  job.plugin_config["key_format"] = "json";
}

void use_position_as_document_id(Job& job) {
  job.plugin_config["default_id"] = "kafka";
  job.warnings.emplace_back(
      "key.ignore: a topic whose offsets start again at 0 overwrites the index's documents; "
      "import the Kafka topic with its offsets, or use a new index");
}

void translate_search_documents(Job& job) {
  job.plugin = "elasticsearch_sink";
  job.plugin_config["index"] = "{kafka_topic}";
  if (take_search_flag(job, "schema.ignore")) {
    job.value_format = json_converter(false);
    job.keys.harmless("compact.map.entries", "applies only to schemas");
  } else {
    job.value_format = boost::json::object{{"type", "JsonConverter"}, {"decimal.format", "NUMERIC"}};
    job.plugin_config["mapping"] = "connect_schema";
    job.keys.only("compact.map.entries", {"true"}, "a map with string keys is always written as an object");
  }
  // Sluice has one policy for all failed records. Dead letters keep those at which the original would stop.
  const std::string malformed = job.keys.take_choice("behavior.on.malformed.documents", {"fail", "ignore", "warn", "report"});
  const bool drops_invalid = job.keys.take_bool("drop.invalid.message", false);
  if (job.tolerates_errors || drops_invalid || malformed != "fail") {
    subtable(job.settings, "failure")["record"] = "dead_letter";
    subtable(subtable(job.settings, "failure"), "dead_letter")["max_ratio"] = 1.0;
  }
}

void translate_elasticsearch_sink(Job& job) {
  Keys& keys = job.keys;
  const bool uses_tls = keys.take_choice("elastic.security.protocol", {"PLAINTEXT", "SSL"}) == "SSL";
  translate_search_connection(job, uses_tls);
  translate_elastic_tls(job, uses_tls);
  translate_search_documents(job);
  const bool upserts = keys.take_choice("write.method", {"insert", "upsert"}) == "upsert";
  const bool ignores_key = take_search_flag(job, "key.ignore");
  job.plugin_config["on_tombstone"] = keys.take_choice("behavior.on.null.values", {"fail", "ignore", "delete"});
  if (keys.take_bool("use.autogenerated.ids", false) && !upserts) {
    if (!ignores_key) keys.refuse("use.autogenerated.ids", "is supported only with key.ignore = true");
  } else if (ignores_key) {
    use_position_as_document_id(job);
  } else {
    use_key_as_document_id(job);
    if (upserts) job.plugin_config["mode"] = "upsert";
  }
  if (keys.take_bool("connection.compression", false)) job.plugin_config["compression"] = "gzip";
  if (const auto bytes = keys.take_integer("bulk.size.bytes", -1); bytes && *bytes > 0)
    job.plugin_config["max_request_size"] = fmt::format("{}KiB", std::clamp<std::int64_t>(*bytes >> 10, 1, 256 << 10));
  const std::int64_t proxy_port = keys.take_integer("proxy.port", 1, 65'535).value_or(8080);
  if (const std::string host = keys.take_verbatim("proxy.host").value_or(""); !host.empty())
    job.plugin_config["proxy"] = fmt::format("http://{}:{}", host, proxy_port);
  keys.harmless("type.name", "Elasticsearch 7 and later have no mapping types");
  keys.harmless("flush.synchronously", "Sluice commits only what the server has stored");
  keys.harmless("max.connection.idle.time.ms", "Sluice reconnects when needed");
  keys.only("external.resource.usage", {"disabled"}, "name the index or alias with a RegexRouter instead");
  keys.only("data.stream.type", {"none"}, R"(data streams are not translated; elasticsearch_sink has mode = "data_stream")");
  keys.unsupported({"topic.index.map"}, "name the index with a RegexRouter instead");
  keys.unsupported({"kerberos.user.principal", "kerberos.keytab.path"}, "Sluice does not support Kerberos");
  keys.unsupported({"proxy.username", "proxy.password"}, "remove the key, and put the login into `proxy` in the imported file");
  keys.only("external.version.header", {""}, "Sluice sends no versions; the last record for an ID wins");
}

void translate_opensearch_sink(Job& job) {
  Keys& keys = job.keys;
  translate_search_connection(job, /*uses_tls=*/false);
  translate_search_documents(job);
  const bool upserts = keys.take_choice("index.write.method", {"insert", "upsert"}) == "upsert";
  const std::string strategy = keys.take_choice("key.ignore.id.strategy", {"topic.partition.offset", "record.key", "none"});
  job.plugin_config["on_tombstone"] = keys.take_choice("behavior.on.null.values", {"ignore", "fail", "delete"});
  if (!take_search_flag(job, "key.ignore") || strategy == "record.key") {
    use_key_as_document_id(job);
    if (upserts) job.plugin_config["mode"] = "upsert";
  } else if (strategy != "none") {
    use_position_as_document_id(job);
  }
  keys.harmless("behavior.on.version.conflict", "Sluice sends no versions; the last record for an ID wins");
  keys.only("data.stream.enabled", {"false"}, R"(data streams are not translated; elasticsearch_sink has mode = "data_stream")");
  keys.only("existing.resource.type", {"none"}, "name the index or alias with a RegexRouter instead");
  keys.only("routing.type", {"none"}, "custom routing is not supported");
  keys.unsupported({"aws.access_key_id", "aws.secret_access_key", "aws.sts.role.arn", "aws.region"}, "AWS signatures are not translated");
  keys.unsupported({"connection.ssl.keystore.location", "connection.ssl.truststore.location"},
                   "remove the key, and set PEM files in tls.* in the imported file");
  keys.only("connection.trust.all.certificates", {"false"}, "Sluice always verifies the server's certificate");
  refuse_search_tls_options(keys, "connection.");
}

}  // namespace

std::vector<ConnectorClass> elasticsearch_classes() {
  return {
      {.names = {"io.confluent.connect.elasticsearch.ElasticsearchSinkConnector"}, .translate = translate_elasticsearch_sink},
      {.names = {"io.aiven.kafka.connect.opensearch.OpensearchSinkConnector", "io.aiven.kafka.connect.opensearch.OpenSearchSinkConnector"},
       .translate = translate_opensearch_sink}};
}

}  // namespace sluice::connect
