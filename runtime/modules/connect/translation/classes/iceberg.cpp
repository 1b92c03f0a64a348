// SPDX-License-Identifier: Apache-2.0
// Apache Iceberg's IcebergSinkConnector, and its predecessor from Tabular.
#include <fmt/format.h>
#include <re2/re2.h>

#include "runtime/modules/connect/translation/classes/classes.hpp"

namespace sluice::connect {
namespace {

void translate_iceberg_catalog(Job& job) {
  Keys& keys = job.keys;
  const std::string prefix = "iceberg.catalog.";
  constexpr std::string_view kOnlyRest = "Sluice supports only Iceberg's REST catalog";
  keys.only(prefix + "type", {"rest"}, kOnlyRest);
  keys.only(prefix + "catalog-impl", {"org.apache.iceberg.rest.RESTCatalog"}, kOnlyRest);
  if (!keys.has(prefix + "type") && !keys.has(prefix + "catalog-impl")) keys.refuse(prefix + "type", kOnlyRest);
  keys.only(prefix + "io-impl", {"org.apache.iceberg.aws.s3.S3FileIO", "org.apache.iceberg.io.ResolvingFileIO"},
            "Sluice writes Iceberg's files only to S3");
  const auto copy = [&](const char* key, const char* table, const char* setting) {
    if (const auto value = keys.take_verbatim(prefix + key))
      (table != nullptr ? subtable(job.plugin_config, table) : job.plugin_config)[setting] = *value;
  };
  if (!keys.has(prefix + "uri")) keys.refuse(prefix + "uri", "a value is required");
  copy("uri", nullptr, "url");
  for (const char* key : {"warehouse", "token", "credential"}) copy(key, nullptr, key);
  for (const char* key :
       {"scope", "oauth2-server-uri", "prefix", "rest.sigv4-enabled", "rest.signing-name", "rest.signing-region", "s3.session-token"})
    copy(key, "properties", key);
  copy("s3.endpoint", "s3", "endpoint");
  copy("s3.region", "s3", "region");
  copy("client.region", "s3", "region");
  copy("s3.access-key-id", "s3", "access_key_id");
  copy("s3.secret-access-key", "s3", "secret_access_key");
  keys.harmless(prefix + "s3.path-style-access", "Sluice uses path-style requests for an endpoint other than AWS");
  keys.harmless("iceberg.catalog", "a REST catalog does not use its name");
  keys.only(prefix + "rest.auth.type", {"none", "oauth2"}, "set `token` or `credential` for OAuth2, or rest.sigv4-enabled");
  keys.only(prefix + "s3.sse.type", {"none"}, "Sluice does not request encryption; make it the bucket's default");
  for (const char* key : {"s3.remote-signing-enabled", "s3.access-grants.enabled"})
    keys.only(prefix + key, {"false"}, "Sluice signs its own requests to S3");
  for (const char* key : {"audience",
                          "resource",
                          "header.*",
                          "rest.access-key-id",
                          "rest.secret-access-key",
                          "rest.session-token",
                          "rest.client.proxy.hostname",
                          "rest.client.tls.configurer-impl",
                          "http-client.proxy-endpoint",
                          "client.factory",
                          "client.credentials-provider",
                          "client.assume-role.arn",
                          "s3.client-factory-impl",
                          "s3.access-points.*",
                          "s3.acl",
                          "s3.write.storage-class",
                          "s3.write.tags.*",
                          "encryption.kms-impl",
                          "table-default.*",
                          "table-override.*"})
    keys.unsupported({prefix + key}, "Sluice does not translate this property of the catalog");
}

// The original writes days(COLUMN) and bucket(COLUMN, N).
boost::json::array take_iceberg_partitions(Keys& keys, std::string_view key) {
  static const RE2 kField(R"(\s*(?:(year|month|day|hour)s?\(([^(),]+)\)|(bucket|truncate)\(([^(),]+),\s*(\d+)\s*\)|([^(),]+))\s*(?:,|$))");
  const std::string text = keys.take(key, "");
  re2::StringPiece rest(text);
  std::string unit;
  std::string time;
  std::string function;
  std::string argument;
  std::string size;
  std::string column;
  boost::json::array fields;
  while (RE2::Consume(&rest, kField, &unit, &time, &function, &argument, &size, &column)) {
    if (!unit.empty()) fields.emplace_back(fmt::format("{}({})", unit, trimmed(time)));
    if (!function.empty()) fields.emplace_back(fmt::format("{}({}, {})", function, size, trimmed(argument)));
    if (!column.empty()) fields.emplace_back(trimmed(column));
  }
  if (!rest.empty()) keys.refuse(key, "write each field like region, day(created_at) or bucket(id, 16)");
  return fields;
}

void translate_iceberg_creation(Job& job, const std::string& table) {
  Keys& keys = job.keys;
  const bool creates = keys.take_bool("iceberg.tables.auto-create-enabled", false);
  const bool evolves = keys.take_bool("iceberg.tables.evolve-schema-enabled", false);
  job.plugin_config["create_tables"] = creates || evolves;
  job.plugin_config["ignore_unknown_fields"] = !evolves;
  if (evolves && !creates)
    job.warnings.emplace_back("iceberg.tables.evolve-schema-enabled: Sluice also creates the table if it is missing");
  constexpr std::string_view kProperties = "iceberg.tables.auto-create-props.";
  keys.harmless("iceberg.table*partition-by", "it applies only to a table that the connector creates");
  keys.harmless(fmt::format("{}*", kProperties), "it applies only to a table that the connector creates");
  if (!creates) return;
  const std::string own = fmt::format("iceberg.table.{}.partition-by", table);
  job.plugin_config["partition_by"] = take_iceberg_partitions(keys, keys.has(own) ? own : "iceberg.tables.default-partition-by");
  for (const std::string& key : keys.matching(fmt::format("{}*", kProperties))) {
    const std::string name = key.substr(kProperties.size());
    if (name == "format-version" || name == "write.format.default") {
      keys.only(key, {"2", "parquet"}, "Sluice writes Parquet in table format version 2");
    } else {
      subtable(job.plugin_config, "table_properties")[name] = keys.take(key, "");
    }
  }
}

void translate_iceberg_sink(Job& job) {
  Keys& keys = job.keys;
  job.plugin = "iceberg_sink";
  job.value_format = boost::json::object{{"type", "nested_row"}, {"dialect", "iceberg"}};
  const ConverterKind kind = job.value_converter.kind;
  if (job.transforms.empty() && (kind == ConverterKind::kString || kind == ConverterKind::kBytes))
    keys.refuse("value.converter", "an Iceberg sink needs values with fields; use JsonConverter or AvroConverter");
  translate_iceberg_catalog(job);
  const std::string table = keys.take("iceberg.tables", "");
  constexpr std::string_view kOneTable = "a connector writes to one table, named NAMESPACE.TABLE; use one connector for each table";
  if (!table.contains('.') || table.find_first_of(",{}") != std::string::npos) keys.refuse("iceberg.tables", kOneTable);
  job.plugin_config["namespace"] = table.substr(0, table.rfind('.'));
  job.plugin_config["table"] = table.substr(table.rfind('.') + 1);
  keys.only("iceberg.tables.dynamic-enabled", {"false"}, kOneTable);
  keys.only("iceberg.tables.route-field", {""}, kOneTable);
  translate_iceberg_creation(job, table);
  if (const auto interval = keys.take_integer("iceberg.control.commit.interval-ms", 1))
    subtable(job.settings, "batching")["flush_interval"] = milliseconds_text(*interval);
  for (const std::string& key : {std::string("iceberg.tables.default-commit-branch"), fmt::format("iceberg.table.{}.commit-branch", table)})
    keys.only(key, {"main"}, "Sluice commits to the branch main");
  keys.only("iceberg.tables.write-props.write.format.default", {"parquet"}, "Sluice writes Parquet");
  keys.unsupported({"iceberg.tables.write-props.write.data.path"}, "Sluice writes to the table's own location");
  keys.only("iceberg.tables.schema-case-insensitive", {"false"}, "a field must have the case of its column");
  keys.only("iceberg.tables.replace-null-with-default", {"true"}, "a null becomes its field's default");
  keys.harmless("iceberg.tables.schema-force-optional", "Sluice creates only optional columns");
  keys.harmless("iceberg.table*id-columns", "the sink only appends rows");
  for (const char* key : {"iceberg.control.*", "iceberg.coordinator*", "iceberg.kafka.*", "iceberg.connect.group-id"})
    keys.harmless(key, "Sluice commits without a control topic");
  for (const char* key : {"iceberg.tables.upsert-mode-enabled", "iceberg.tables.cdc-field"})
    keys.only(key, {"", "false"}, "the translation only appends; configure Sluice's own iceberg_sink in upsert or cdc mode");
}

}  // namespace

std::vector<ConnectorClass> iceberg_classes() {
  return {{.names = {"org.apache.iceberg.connect.IcebergSinkConnector", "io.tabular.iceberg.connect.IcebergSinkConnector"},
           .translate = translate_iceberg_sink}};
}

}  // namespace sluice::connect
