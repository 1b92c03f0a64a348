// SPDX-License-Identifier: Apache-2.0
// Confluent's S3 sink.
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>

#include "runtime/modules/connect/translation/classes/classes.hpp"

namespace sluice::connect {
namespace {

constexpr std::int64_t kS3HourMs = 3'600'000;  // also the longest batching.flush_interval
constexpr std::int64_t kS3SpanMsMax = kS3HourMs * 24 * 36'500;
constexpr std::int64_t kS3ObjectRecordsMax = 1 << 20;  // s3_sink's state object has a byte for each
constexpr std::string_view kS3Partitioners = "io.confluent.connect.storage.partitioner.";

std::string s3_literal(std::string_view text) {
  std::string out;
  for (const char c : text) out.append(c == '{' || c == '}' ? 2 : 1, c);
  return out;
}

// Converts a Joda-Time pattern to placeholders. Returns nothing for a letter without one.
std::optional<std::string> s3_time_path(std::string_view pattern) {
  static const std::map<std::string_view, std::string_view> kPlaceholders{{"YYYY", "{year}"}, {"yyyy", "{year}"}, {"MM", "{month}"},
                                                                          {"dd", "{day}"},    {"HH", "{hour}"},   {"mm", "{minute}"}};
  std::string out;
  bool is_quoted = false;
  while (!pattern.empty()) {
    std::size_t size = 1;
    if (pattern.starts_with("''")) {
      out += '\'';
      size = 2;
    } else if (pattern.front() == '\'') {
      is_quoted = !is_quoted;
    } else if (is_quoted || std::isalpha(static_cast<unsigned char>(pattern.front())) == 0) {
      out += s3_literal(pattern.substr(0, 1));
    } else {
      size = std::min(pattern.find_first_not_of(pattern.front()), pattern.size());
      const auto found = kPlaceholders.find(pattern.substr(0, size));
      if (found == kPlaceholders.end()) return std::nullopt;
      out += found->second;
    }
    pattern.remove_prefix(size);
  }
  return out;
}

// -1 turns an interval off.
std::int64_t take_s3_interval(Keys& keys, std::string_view key) {
  return std::max<std::int64_t>(keys.take_integer(key, -1, kS3SpanMsMax).value_or(0), 0);
}

void translate_s3_time(Job& job) {
  Keys& keys = job.keys;
  std::string extractor = keys.take("timestamp.extractor", "Wallclock");
  const std::string package = fmt::format("{}TimeBasedPartitioner$", kS3Partitioners);
  constexpr std::string_view kSuffix = "TimestampExtractor";
  if (extractor.starts_with(package) && extractor.ends_with(kSuffix))
    extractor = extractor.substr(package.size(), extractor.size() - package.size() - kSuffix.size());
  if (extractor == "RecordField") {
    job.plugin_config["path_time"] = "field";
    job.plugin_config["time_field"] = keys.take("timestamp.field", "timestamp");
  } else if (extractor == "Record" || extractor == "Wallclock") {
    job.plugin_config["path_time"] = extractor == "Record" ? "origin" : "wall";
  } else {
    keys.refuse("timestamp.extractor", "Sluice has the extractors Wallclock, Record and RecordField, and runs no Java class");
  }
  const std::string zone = keys.take("timezone", "");
  if (zone.empty()) job.warnings.emplace_back("timezone is missing, which the original refuses; times in object names are in UTC");
  job.plugin_config["timezone"] = zone.empty() ? "UTC" : zone;
}

std::string s3_time_directory(Job& job, std::string_view partitioner, const std::string& delimiter) {
  Keys& keys = job.keys;
  translate_s3_time(job);
  if (partitioner != "TimeBasedPartitioner") {
    const std::string day = fmt::format("year={{year}}{0}month={{month}}{0}day={{day}}", s3_literal(delimiter));
    return partitioner == "DailyPartitioner" ? day : day + s3_literal(delimiter) + "hour={hour}";
  }
  if (const std::int64_t step = take_s3_interval(keys, "partition.duration.ms"); step > 0) {
    job.plugin_config["time_step"] = milliseconds_text(step);
  } else {
    job.warnings.emplace_back("partition.duration.ms is missing or not positive, which the original refuses; times are not rounded");
  }
  std::string pattern = keys.require("path.format");
  if (pattern.ends_with(delimiter)) pattern.resize(pattern.size() - delimiter.size());
  const std::optional<std::string> path = s3_time_path(pattern);
  if (!path) keys.refuse("path.format", "only the patterns YYYY, yyyy, MM, dd, HH and mm are supported; put other letters in quotes");
  return path.value_or("");
}

std::string s3_field_directory(Keys& keys, const std::string& delimiter) {
  const std::vector<std::string> fields = keys.take_list("partition.field.name");
  if (fields.empty()) keys.refuse("partition.field.name", "FieldPartitioner needs at least one field");
  std::string path;
  for (const std::string& field : fields) {
    if (field.find_first_of("{}") != std::string::npos) keys.refuse("partition.field.name", "a field's name cannot contain a brace");
    path += fmt::format("{0}{1}={{field.{1}}}", path.empty() ? "" : s3_literal(delimiter), field);
  }
  return path;
}

// Returns the template of the partitioner's part of a key.
std::string translate_s3_partitioner(Job& job, const std::string& delimiter) {
  const std::string name = job.keys.take("partitioner.class", fmt::format("{}DefaultPartitioner", kS3Partitioners));
  const std::string_view partitioner = name.starts_with(kS3Partitioners) ? std::string_view(name).substr(kS3Partitioners.size()) : "";
  if (partitioner == "FieldPartitioner") return s3_field_directory(job.keys, delimiter);
  if (partitioner == "TimeBasedPartitioner" || partitioner == "DailyPartitioner" || partitioner == "HourlyPartitioner")
    return s3_time_directory(job, partitioner, delimiter);
  if (partitioner != "DefaultPartitioner")
    job.keys.refuse("partitioner.class",
                    "Sluice has the default, field, time-based, daily and hourly partitioners, and runs no Java class");
  return "partition={partition}";
}

void translate_s3_schemas(Job& job, bool numeric_decimals) {
  job.value_format = boost::json::object{{"type", "JsonConverter"}, {"decimal.format", numeric_decimals ? "NUMERIC" : "BASE64"}};
  job.plugin_config["envelope"] = "connect";
  const std::string compatibility = job.keys.take_choice("schema.compatibility", {"NONE", "BACKWARD", "FORWARD", "FULL"});
  // The original reads any other spelling as NONE.
  if (compatibility != "NONE" && job.keys.take("schema.compatibility") == compatibility)
    job.plugin_config["schema_changes"] = compatibility == "FORWARD" ? "forward" : "backward";
}

std::string translate_s3_parquet(Job& job) {
  job.plugin_config["format"] = "parquet";
  translate_s3_schemas(job, /*numeric_decimals=*/true);
  if (!job.value_converter.has_schema && job.transforms.empty())
    job.keys.refuse("format.class", "ParquetFormat needs a value converter with schemas, as in the original");
  const std::string codec = job.keys.take_choice("parquet.codec", {"snappy", "gzip", "zstd", "none"});
  subtable(job.plugin_config, "parquet")["codec"] = codec;
  job.keys.only("s3.compression.type", {"none"}, "Parquet is compressed with parquet.codec");
  return codec == "none" ? ".parquet" : fmt::format(".{}.parquet", codec == "gzip" ? "gz" : codec);
}

std::string translate_s3_avro(Job& job) {
  Keys& keys = job.keys;
  job.plugin_config["format"] = "avro";
  translate_s3_schemas(job, /*numeric_decimals=*/true);
  if (job.plugin_config.contains("schema_changes"))
    job.warnings.emplace_back(
        "schema.compatibility: each Avro record keeps its own schema, so every change of the schema starts an object");
  boost::json::object format{{"type", "avro_headers"}};
  for (const char* option : {"connect.meta.data", "enhanced.avro.schema.support", "scrub.invalid.names", "allow.optional.map.keys"}) {
    if (keys.has(option)) format[option] = keys.take_bool(option, false);
  }
  job.value_format = std::move(format);
  job.plugin_config["avro_codec"] = keys.take_choice("avro.codec", {"null", "deflate", "snappy"});
  keys.only("s3.compression.type", {"none"}, "Avro is compressed with avro.codec");
  return ".avro";
}

// Returns the extension of the keys.
std::string translate_s3_format(Job& job) {
  Keys& keys = job.keys;
  const std::string format = keys.require("format.class");
  if (format == "io.confluent.connect.s3.format.parquet.ParquetFormat") return translate_s3_parquet(job);
  if (format == "io.confluent.connect.s3.format.avro.AvroFormat") return translate_s3_avro(job);
  job.plugin_config["format"] = "raw";
  std::string extension = ".json";
  if (format == "io.confluent.connect.s3.format.json.JsonFormat") {
    translate_s3_schemas(job, keys.take_choice("json.decimal.format", {"BASE64", "NUMERIC"}) == "NUMERIC");
  } else if (format == "io.confluent.connect.s3.format.bytearray.ByteArrayFormat") {
    job.value_format = kByteArrayConverter;
    extension = keys.take("format.bytearray.extension", ".bin");
    if (constexpr std::string_view kKey = "format.bytearray.separator"; keys.take(kKey)) {
      job.plugin_config["separator"] = keys.peek_untrimmed(kKey);
      if (keys.peek_untrimmed(kKey).empty()) keys.refuse(kKey, "an empty separator is not supported");
    }
    if (job.value_converter.kind != ConverterKind::kBytes && job.transforms.empty())
      keys.refuse("format.class", "ByteArrayFormat needs ByteArrayConverter for values");
  } else if (!format.empty()) {
    keys.refuse("format.class", "Sluice writes JsonFormat, ByteArrayFormat, AvroFormat and ParquetFormat");
  }
  if (keys.take_choice("s3.compression.type", {"none", "gzip"}) == "none") return extension;
  job.plugin_config["compression"] = "gzip";
  return extension + ".gz";
}

void translate_s3_names(Job& job) {
  Keys& keys = job.keys;
  const std::string delimiter = keys.take("directory.delim", "/");
  const std::string file_delimiter = keys.take("file.delim", "+");
  const std::string top = keys.take("topics.dir", "topics");
  if (file_delimiter.empty()) keys.refuse("file.delim", "without a delimiter, two partitions can get the same object name");
  const std::string prefix = top.empty() ? "" : top + delimiter;
  if (('/' + prefix).contains("//"))
    keys.refuse("topics.dir", "a slash at the start or end gives an empty directory name, which Sluice refuses");
  const std::string directory = translate_s3_partitioner(job, delimiter);
  const std::string extension = translate_s3_format(job);
  job.plugin_config["object_template"] =
      fmt::format("{0}{{kafka_topic}}{1}{2}{1}{{kafka_topic}}{3}{{partition}}{3}{{offset}}{4}", s3_literal(prefix), s3_literal(delimiter),
                  directory, s3_literal(file_delimiter), s3_literal(extension));
  job.plugin_config["offset_digits"] = keys.take_integer("filename.offset.zero.pad.width", 1, 100).value_or(10);
  for (const std::string& alias : keys.take_list("transforms")) {
    const std::string type_key = fmt::format("transforms.{}.type", alias);
    if (trimmed(keys.peek(type_key).value_or("")).ends_with("Router") || keys.has(fmt::format("transforms.{}.route.by.field", alias)))
      keys.refuse(type_key, "the S3 sink names its objects by the topic's own offsets, so the original fails after a router too");
  }
}

void translate_s3_rotation(Job& job) {
  Keys& keys = job.keys;
  boost::json::object& config = job.plugin_config;
  if (!keys.has("flush.size")) keys.refuse("flush.size", "this key is required");
  const std::int64_t records = keys.take_integer("flush.size", 1, INT32_MAX).value_or(1);
  config["object_records"] = records;
  if (records > kS3ObjectRecordsMax)
    job.warnings.push_back(fmt::format("flush.size is above {0}; Sluice ends an object after at most {0} records", kS3ObjectRecordsMax));
  config["object_size"] = "1GiB";
  const std::int64_t open_files = keys.take_integer("partitioner.max.open.files", -1, INT32_MAX).value_or(-1);
  config["max_open_objects"] = open_files < 1 ? 1000 : std::min<std::int64_t>(open_files, 1000);
  std::int64_t wait = take_s3_interval(keys, "rotate.schedule.interval.ms");
  if (wait > kS3HourMs) job.warnings.emplace_back("rotate.schedule.interval.ms is longer than an hour; Sluice uploads at least every hour");
  if (wait == 0 || wait > kS3HourMs) wait = kS3HourMs;
  if (!config.contains("path_time")) {
    keys.harmless("rotate.interval.ms", "the original ignores it without a time-based partitioner");
  } else if (const std::int64_t interval = take_s3_interval(keys, "rotate.interval.ms"); interval > 0) {
    if (config["path_time"] == "wall") {
      wait = std::min(wait, interval);
    } else {
      config["rotate_interval"] = milliseconds_text(interval);
    }
    if (keys.take_bool("rotate.file.on.partition.change", true)) config["max_open_objects"] = 1;
  }
  boost::json::object& batching = subtable(job.settings, "batching");
  batching["flush_interval"] = milliseconds_text(wait);
  batching["max_unacked_bytes"] = "1GiB";
  if (records >= 1'000'000) batching["max_unacked_records"] = 10'000'000;
}

void translate_s3_credentials(Job& job) {
  Keys& keys = job.keys;
  boost::json::object aws{{"region", keys.take_verbatim("s3.region").value_or("us-west-2")}};
  const auto copy = [&](std::string_view key, std::string_view setting) {
    if (const std::string value = keys.take_verbatim(key).value_or(""); !value.empty()) aws[setting] = value;
  };
  copy("aws.access.key.id", "access_key_id");
  copy("aws.secret.access.key", "secret_access_key");
  if (aws.contains("access_key_id") != aws.contains("secret_access_key"))
    keys.refuse("aws.access.key.id", "set both aws.access.key.id and aws.secret.access.key, or neither");
  const std::string name = keys.take("s3.credentials.provider.class", "");
  const bool is_aws_class = name.starts_with("com.amazonaws.auth.") || name.starts_with("software.amazon.awssdk.auth.credentials.");
  const std::string provider = is_aws_class ? name.substr(name.rfind('.') + 1) : "";
  static const std::map<std::string, std::string_view> kProviders{{"DefaultAWSCredentialsProviderChain", "auto"},
                                                                  {"DefaultCredentialsProvider", "auto"},
                                                                  {"EnvironmentVariableCredentialsProvider", "auto"},
                                                                  {"InstanceProfileCredentialsProvider", "instance"},
                                                                  {"ContainerCredentialsProvider", "container"},
                                                                  {"WebIdentityTokenCredentialsProvider", "web_identity"},
                                                                  {"WebIdentityTokenFileCredentialsProvider", "web_identity"}};
  if (name == "io.confluent.connect.s3.auth.AwsAssumeRoleCredentialsProvider") {
    copy("s3.credentials.provider.sts.role.arn", "role_arn");
    copy("s3.credentials.provider.sts.role.session.name", "role_session_name");
    copy("s3.credentials.provider.sts.role.external.id", "external_id");
    if (!aws.contains("role_arn")) keys.refuse("s3.credentials.provider.sts.role.arn", "this provider needs a role");
    keys.unsupported({"s3.credentials.provider.aws.access.key.id", "s3.credentials.provider.aws.secret.access.key"},
                     "set aws.access.key.id and aws.secret.access.key instead");
  } else if (const auto found = kProviders.find(provider); found != kProviders.end()) {
    if (!aws.contains("access_key_id")) aws["provider"] = found->second;  // the keys take precedence in the original
  } else if (!name.empty()) {
    keys.refuse("s3.credentials.provider.class",
                "Sluice has the default, environment, instance, container, web identity and role providers");
  }
  job.plugin_config["aws"] = std::move(aws);
}

void translate_s3_bucket(Job& job) {
  Keys& keys = job.keys;
  boost::json::object& config = job.plugin_config;
  const std::string bucket = keys.take_verbatim("s3.bucket.name").value_or("");
  if (bucket.empty()) keys.refuse("s3.bucket.name", "this key is required");
  config["bucket"] = bucket;
  const bool has_path_style = keys.take_bool("s3.path.style.access.enabled", true);
  if (const std::string url = keys.take_verbatim("store.url").value_or(""); !url.empty()) {
    if (url.contains('@')) keys.refuse("store.url", "the value cannot contain a login; set aws.access.key.id and aws.secret.access.key");
    config["url"] = url.contains("://") || has_reference(url) ? url : "https://" + url;
    if (!has_path_style) config["addressing"] = "virtual";
  } else if (keys.has("s3.endpoint")) {
    job.warnings.emplace_back("s3.endpoint is not a key of this class, so objects go to AWS; set store.url for another server");
  }
  translate_s3_credentials(job);
  if (const auto part = keys.take_integer("s3.part.size", 5 << 20, INT32_MAX))
    config["part_size"] = fmt::format("{}MiB", std::min<std::int64_t>(*part >> 20, 128));
  const std::string encryption = keys.take_choice("s3.ssea.name", {"", "AES256", "aws:kms"});
  if (encryption == "AES256") config["encryption"] = "sse_s3";
  if (encryption == "aws:kms") {
    config["encryption"] = "sse_kms";
    config["kms_key_id"] = keys.take_verbatim("s3.sse.kms.key.id").value_or("");
  }
  if (const std::string acl = keys.take("s3.acl.canned", ""); !acl.empty()) config["acl"] = acl;
  if (const std::string proxy = keys.take_verbatim("s3.proxy.url").value_or(""); !proxy.empty()) config["proxy"] = proxy;
  for (const char* key : {"s3.proxy.user", "s3.proxy.password"}) keys.only(key, {""}, "put the user and password into s3.proxy.url");
  keys.only("s3.sse.customer.key", {""}, "encryption with a customer's key is not supported");
}

void classify_other_s3_keys(Keys& keys) {
  keys.only("storage.class", {"io.confluent.connect.s3.storage.S3Storage"}, "Sluice runs no Java class");
  keys.only("store.kafka.keys", {"false"}, "Sluice writes no objects of keys");
  keys.only("store.kafka.headers", {"false"}, "Sluice writes no objects of headers");
  keys.only("s3.object.tagging", {"false"}, "Sluice does not tag objects");
  keys.only("s3.schema.partition.affix.type", {"NONE"}, "Sluice does not put a schema's name into object names");
  const auto harmless = [&](std::initializer_list<std::string_view> names, std::string_view reason) {
    for (const std::string_view name : names) keys.harmless(name, reason);
  };
  harmless({"locale"}, "the supported time patterns are numbers");
  harmless({"enable.conditional.writes", "max.files.scan.limit"}, "Sluice never replaces an object");
  harmless({"s3.part.retries", "s3.retry.backoff.ms", "retry.backoff.ms", "shutdown.timeout.ms", "max.write.duration.ms", "s3.wan.mode",
            "s3.send.digest", "s3.http.send.expect.continue", "s3.elastic.buffer.*", "s3.compression.level", "schemas.cache.config"},
           "tunes the original's requests, compression or memory");
  harmless({"enhanced.avro.schema.support", "connect.meta.data", "allow.optional.map.keys"}, "only AvroFormat writes an Avro schema");
  harmless({"path.format", "partition.duration.ms", "partition.field.name", "timezone", "timestamp.extractor", "timestamp.field",
            "rotate.file.on.partition.change", "schema.compatibility", "json.decimal.format", "parquet.codec", "avro.codec",
            "format.bytearray.*", "keys.format.class", "headers.format.class", "tombstone.encoded.partition", "s3.sse.kms.key.id",
            "s3.object.tagging.key.value.pairs", "s3.object.behavior.on.tagging.error"},
           "it has no effect with the other keys of this configuration");
}

void translate_s3_sink(Job& job) {
  job.plugin = "s3_sink";
  translate_s3_bucket(job);
  translate_s3_names(job);
  translate_s3_rotation(job);
  const bool reports_nulls = job.keys.take_bool("report.null.values.to.dlq", true) && job.tolerates_errors &&
                             !job.keys.peek("errors.deadletterqueue.topic.name").value_or("").empty();
  if (job.keys.take_choice("behavior.on.null.values", {"fail", "ignore"}) == "ignore" && !reports_nulls)
    job.plugin_config["skip_tombstones"] = true;
  classify_other_s3_keys(job.keys);
}

}  // namespace

std::vector<ConnectorClass> s3_classes() {
  return {{.names = {"io.confluent.connect.s3.S3SinkConnector"}, .translate = translate_s3_sink}};
}

}  // namespace sluice::connect
