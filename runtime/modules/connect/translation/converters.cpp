// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "runtime/modules/connect/translation/shared_keys.hpp"

namespace sluice::connect {
namespace {

// Connect accepts a converter's full name, its simple name, and that name without "Converter".
bool names_converter(std::string_view given, std::string_view full) {
  const std::string_view simple = full.substr(full.rfind('.') + 1);
  return given == full || given == simple || std::string(given) + "Converter" == simple;
}

constexpr std::string_view kJsonConverterClass = "org.apache.kafka.connect.json.JsonConverter";
constexpr std::string_view kStringConverterClass = "org.apache.kafka.connect.storage.StringConverter";
constexpr std::string_view kBytesConverterClass = "org.apache.kafka.connect.converters.ByteArrayConverter";

Converter read_json_converter(Keys& keys, const std::string& prefix) {
  const bool has_schema = keys.take_bool(prefix + "schemas.enable", true);
  boost::json::object format{{"type", "JsonConverter"}};
  if (!has_schema) format["schemas.enable"] = false;
  if (keys.take_choice(prefix + "decimal.format", {"BASE64", "NUMERIC"}) == "NUMERIC") format["decimal.format"] = "NUMERIC";
  const bool replaces_nulls = keys.take_bool(prefix + "replace.null.with.default", true);
  if (!replaces_nulls) format["replace.null.with.default"] = false;
  keys.harmless(prefix + "schemas.cache.size", "it sizes a cache");
  keys.only(prefix + "schema.content", {""}, "Sluice reads a JSON schema only from the record");
  return {ConverterKind::kJson, has_schema, format.size() == 1 ? json_converter(true) : boost::json::value(std::move(format)),
          replaces_nulls};
}

void read_registry_login(Keys& keys, const std::string& prefix, boost::json::object& format) {
  const auto spelling = [&](std::string_view option) {
    const std::string long_key = fmt::format("{}schema.registry.{}", prefix, option);
    return keys.has(long_key) ? long_key : prefix + std::string(option);
  };
  if (keys.take_choice(spelling("basic.auth.credentials.source"), {"URL", "USER_INFO"}) == "USER_INFO") {
    const std::string key = spelling("basic.auth.user.info");
    const std::string login = keys.take_verbatim(key).value_or("");
    if (const std::size_t colon = login.find(':'); colon != std::string::npos) {
      format["username"] = login.substr(0, colon);
      format["password"] = login.substr(colon + 1);
    } else {
      keys.refuse(key, "the value must be USER:PASSWORD");
    }
  }
  keys.take_choice(prefix + "bearer.auth.credentials.source", {"STATIC_TOKEN"});
  if (const auto token = keys.take_verbatim(prefix + "bearer.auth.token")) format["token"] = *token;
}

void read_registry_stores(Keys& keys, const std::string& prefix, boost::json::object& format) {
  const std::string ssl = prefix + "schema.registry.ssl.";
  if (const std::string_view url = format.at("registry").get_string(); url.starts_with("http://") || url == "builtin")
    return keys.harmless(ssl + '*', "the registry's URL has no TLS");
  for (const auto& [store, setting] : {std::pair("truststore", "ca_file"), std::pair("keystore", "cert_file")}) {
    const std::string name = ssl + store;
    const bool is_pem = keys.take(name + ".type") == "PEM";
    const auto file = keys.take_verbatim(name + ".location");
    if (!file) continue;
    if (!is_pem) keys.refuse(name + ".type", "Sluice reads no Java key stores; convert the store to a PEM file, and set this key to PEM");
    subtable(format, "tls")[setting] = *file;
  }
  if (const auto password = keys.take_verbatim(ssl + "key.password")) subtable(format, "tls")["key_password"] = *password;
  keys.harmless(ssl + "*store.password", "a PEM file has no store password");
  keys.only(ssl + "endpoint.identification.algorithm", {"https"}, "Sluice always verifies the registry's host name");
  for (const char* option : {"truststore.certificates", "keystore.key", "keystore.certificate.chain", "cipher.suites", "enabled.protocols",
                             "engine.factory.class", "provider"})
    keys.unsupported({ssl + option}, "Sluice's AvroConverter does not have this option");
}

Converter read_avro_converter(Keys& keys, const std::string& prefix, std::vector<std::string>& warnings) {
  const std::string url_key = prefix + "schema.registry.url";
  const std::string urls = keys.take_verbatim(url_key).value_or("");
  if (urls.empty()) keys.refuse(url_key, "AvroConverter needs the URL of a schema registry");
  if (urls.contains(',')) warnings.push_back(url_key + ": Sluice uses only the first URL");
  boost::json::object format{{"type", "AvroConverter"}, {"registry", std::string(trimmed(urls.substr(0, urls.find(','))))}};
  read_registry_login(keys, prefix, format);
  read_registry_stores(keys, prefix, format);
  for (const char* option : {"auto.register.schemas", "use.latest.version", "latest.compatibility.strict", "normalize.schemas",
                             "key.subject.name.strategy", "value.subject.name.strategy", "enhanced.avro.schema.support",
                             "scrub.invalid.names", "connect.meta.data", "ignore.default.for.nullables", "allow.optional.map.keys"}) {
    if (const auto value = keys.take(prefix + option)) format[option] = *value;
  }
  for (const char* option : {"schemas.cache.config", "max.schemas.per.subject", "latest.cache.*", "max.retries", "retries.*",
                             "http.*.timeout.ms", "schema.registry.url.randomize"})
    keys.harmless(prefix + option, "it tunes the registry's client");
  constexpr std::string_view kMissing = "Sluice's AvroConverter does not have this option";
  for (const char* option : {"generalized.sum.type.support", "discard.type.doc.default", "flatten.singleton.unions",
                             "avro.use.logical.type.converters", "avro.remove.java.properties", "schema.backup.enabled"})
    keys.only(prefix + option, {"false"}, kMissing);
  for (const char* option : {"use.schema.id", "use.schema.guid", "use.latest.with.metadata", "context.name.strategy",
                             "key.schema.id.serializer", "value.schema.id.serializer", "key.schema.id.deserializer",
                             "value.schema.id.deserializer", "rule.executors", "proxy.host", "request.header.*"})
    keys.unsupported({prefix + option}, kMissing);
  keys.unsupported({prefix + "rule.executors._default_.param.*"}, kMissing);  // the keys of field encryption
  return {ConverterKind::kAvro, true, std::move(format), !keys.take_bool(prefix + "ignore.default.for.nullables", false)};
}

// Debezium's converter passes bytes on, and gives any other value, such as a heartbeat, to its delegate.
Converter read_binary_converter(Keys& keys, const std::string& prefix) {
  const std::string key = prefix + "delegate.converter.type";
  const auto delegate = keys.take(key);
  if (!delegate) return {ConverterKind::kBytes, false, kByteArrayConverter};
  if (*delegate != kJsonConverterClass) keys.refuse(key, fmt::format("the only supported delegate is {}", kJsonConverterClass));
  const boost::json::value options = read_json_converter(keys, key + '.').format;
  boost::json::object format = options.is_object() ? options.get_object() : boost::json::object();
  format["type"] = "BinaryDataConverter";
  return {ConverterKind::kBytes, false, std::move(format)};
}

Converter read_converter(Keys& keys, const std::string& key, std::vector<std::string>& warnings) {
  const std::string type = keys.take(key, "JsonConverter");
  const std::string prefix = key + '.';
  keys.harmless(prefix + "plugin.version", "Sluice has one version of each converter");
  if (names_converter(type, kJsonConverterClass)) return read_json_converter(keys, prefix);
  if (names_converter(type, "io.confluent.connect.avro.AvroConverter")) return read_avro_converter(keys, prefix, warnings);
  if (names_converter(type, kStringConverterClass)) {
    keys.only(prefix + "converter.encoding", {"UTF-8", "UTF8"}, "Sluice's StringConverter supports only UTF-8");
    return {ConverterKind::kString, false, kStringConverter};
  }
  if (names_converter(type, kBytesConverterClass) || type == "io.confluent.connect.replicator.util.ByteArrayConverter")
    return {ConverterKind::kBytes, false, kByteArrayConverter};
  if (names_converter(type, "io.debezium.converters.BinaryDataConverter") || type == "io.debezium.converters.ByteBufferConverter")
    return read_binary_converter(keys, prefix);
  keys.refuse(key,
              "Sluice has Kafka's JsonConverter, StringConverter and ByteArrayConverter, Confluent's AvroConverter, and Debezium's "
              "BinaryDataConverter");
  return {ConverterKind::kJson, true, json_converter(true)};
}

// Connect takes a converter's options from the place that names its class.
Converter inherit_converter(Job& job, Keys& worker, const std::string& key) {
  if (job.keys.has(key)) return read_converter(job.keys, key, job.warnings);
  for (const std::string& option : job.keys.matching(key + ".*")) {
    job.keys.harmless(option, fmt::format("Connect ignores it without {}", key));
    if (job.keys.peek(option) != worker.peek(option))
      job.warnings.push_back(fmt::format("{} has no effect, as in Connect, because the connector does not set {}", option, key));
  }
  if (worker.matching(key + '*').empty())
    job.warnings.push_back(fmt::format("neither the connector nor the worker sets {}; Sluice uses JsonConverter with schemas", key));
  return read_converter(worker, key, job.warnings);
}

}  // namespace

void read_converters(Job& job, Keys& worker, bool is_source) {
  job.key_converter = inherit_converter(job, worker, "key.converter");
  job.value_converter = inherit_converter(job, worker, "value.converter");
  Keys& keys = job.keys.has("header.converter") ? job.keys : worker;
  const std::string type = keys.peek("header.converter").value_or("SimpleHeaderConverter");
  const bool is_simple = type == "Simple" || names_converter(type, "org.apache.kafka.connect.storage.SimpleHeaderConverter");
  if (is_simple || (!is_source && (names_converter(type, kStringConverterClass) || names_converter(type, kBytesConverterClass)))) {
    keys.harmless("header.converter*", "headers stay as they are");
  } else {
    keys.refuse("header.converter", "Sluice reads and writes headers as SimpleHeaderConverter does");
  }
}

boost::json::value required_value_format(const Job& job, const Converter& converter, ConverterKind kind) {
  if (converter.kind == kind && job.transforms.empty()) return converter.format;
  return boost::json::object{{"type", kind == ConverterKind::kString ? kStringConverter : kByteArrayConverter}, {"schema.optional", false}};
}

void write_conversion(const Job& job, bool is_source, boost::json::object& definition) {
  const auto differs = [&](const boost::json::value& own, const Converter& converter) {
    return !job.transforms.empty() || (!own.is_null() && own != converter.format);
  };
  const auto write = [&](const char* input, const char* output, const boost::json::value& own, const Converter& converter) {
    // Plain JSON reads a missing key as a null without a schema, and can write whatever a sink does not read.
    const boost::json::value plugin = own.is_null() ? json_converter(false) : own;
    definition[input] = is_source ? plugin : converter.format;
    definition[output] = is_source ? converter.format : plugin;
  };
  const bool converts_key = differs(job.key_format, job.key_converter);
  // JsonConverter's options do not describe the stored text: it reads both decimal formats, and fills in defaults.
  const bool reads_envelope = !is_source && job.value_converter.kind == ConverterKind::kJson && job.value_converter.has_schema;
  if (differs(job.value_format, job.value_converter) || (reads_envelope && !job.value_format.is_null())) {
    write("input_format", "output_format", job.value_format, job.value_converter);
  } else if (converts_key) {
    definition["input_format"] = kByteArrayConverter;
  }
  if (converts_key) write("input_key_format", "output_key_format", job.key_format, job.key_converter);
  if (!job.transforms.empty()) definition["transforms"] = job.transforms;
}

}  // namespace sluice::connect
