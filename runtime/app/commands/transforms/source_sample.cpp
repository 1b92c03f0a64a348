// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/transforms/source_sample.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <sluice/abi/record.h>
#include <boost/json.hpp>
#include <sluice/utf8.hpp>

#include "codec/value/json.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/changes/json_fields.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/tree_json.hpp"

namespace sluice::app {
namespace {

void set_sample_bytes(std::optional<ByteVector>& target, std::string_view text) {
  target.emplace(as_bytes(text).begin(), as_bytes(text).end());
}

// s3_source has the readers of file_source, and names its three kinds of lines by their label.
boost::json::object object_reader_settings(const boost::json::object& written, const std::string& format) {
  boost::json::object settings{{"format", format}, {"compression", "auto"}, {"include_metadata", false}};
  for (const char* key : {"detect_format", "detect_tables", "array_field", "csv", "encoding", "multiline"}) {
    if (written.contains(key)) settings[key] = written.at(key);
  }
  if (format == "raw" || format == "json" || format == "text") settings["format"] = "lines";
  if (format == "raw") settings["detect_format"] = false;
  return settings;
}

// As it is written, so that a test gives the same result in every checkout.
std::string first_path_of(const config::ConnectorConfig& source) {
  const boost::json::value document = changes::parse_or_null(source.loaded.expansion);
  const auto paths = changes::items_of(changes::field_of(document, "plugin_config"), "paths");
  return paths.empty() ? "<file>" : changes::text_of(paths.front());
}

}  // namespace

Result<SourceSample> SourceSample::create(const config::DaemonConfig& daemon, const config::ConnectorConfig& source) {
  SLUICE_TRY(const auto offered, schemas_of(make_plugin_catalog(daemon, {}))(source.plugin, source.plugin_version));
  const auto plugin = std::ranges::find_if(offered, [&](const config::PluginConnector& one) {
    return one.type == config::ConnectorType::kSource && (source.connector.empty() || one.id == source.connector);
  });
  if (plugin == offered.end()) return fail(Errc::kNotFound, fmt::format("the plugin `{}` has no source", source.plugin));
  const boost::json::value parsed = changes::parse_or_null(source.plugin_config_json);
  const boost::json::object written = parsed.is_object() ? parsed.get_object() : boost::json::object();
  SLUICE_TRY(const auto declaration, config::declaration_for_settings(*plugin, written));
  const boost::json::object defaults = config::default_settings(declaration, config::kNewestEdition, /*is_in_job=*/true, written);

  SourceSample out;
  out.id_ = plugin->id;
  out.settings_ = written;
  for (const auto& schema : config::setting_schemas(*plugin))
    out.settings_.emplace(schema.key(), changes::field_of(schema.value(), "default"));
  out.origin_ = config::object_at(config::object_at(defaults, "event"), "origin");
  if (out.id_ == "file_source") {
    out.usual_path_ = first_path_of(source);
    out.files_ = std::make_unique<SampleFileReader>(daemon, source, written);
  } else if (out.id_ == "s3_source") {
    out.usual_path_ = "<object>";
    config::ConnectorConfig reader = source;
    reader.plugin = "file_source";
    reader.connector = reader.plugin_version = "";
    reader.resolved_plugin = {};
    const std::string format = changes::text_of(out.settings_["format"]);
    out.files_ = std::make_unique<SampleFileReader>(daemon, reader, object_reader_settings(written, format));
  } else if (changes::field_of(config::object_at(defaults, "event"), "extend_objects") == "logs") {
    out.settings_["format"] = "text";  // only a text counts as a log's line
  }
  return out;
}

Result<SampleRecords> SourceSample::from_file(const SampleFile& sample, std::size_t limit) {
  SLUICE_TRY(SampleRecords records, files_->read(sample, limit));
  if (id_ == "file_source") return records;
  const std::string format = changes::text_of(settings_["format"]);
  for (DryRun::Input& input : records.inputs) {
    set_sample_bytes(input.record.key, sample.shown_path);
    if (input.record.format == SLUICE_FORMAT_JSON) continue;
    input.record.format = format == "raw" ? SLUICE_FORMAT_RAW : (format == "json" ? SLUICE_FORMAT_JSON : SLUICE_FORMAT_TEXT);
  }
  return records;
}

std::uint16_t SourceSample::format_of(std::string_view payload) const {
  const std::string setting = settings_.contains("format") ? changes::text_of(settings_.at("format")) : "";
  if (setting == "raw" || !is_utf8(payload)) return SLUICE_FORMAT_RAW;
  if (setting == "text") return SLUICE_FORMAT_TEXT;
  return setting == "json" || changes::parse_document(payload) ? SLUICE_FORMAT_JSON : SLUICE_FORMAT_TEXT;
}

Result<std::vector<Record>> SourceSample::from_message(Record message) const {
  constexpr std::string_view kHeaders = "$headers.";
  for (const auto& field : origin_) {
    const std::string path = changes::text_of(field.value());
    const std::string placeholder = fmt::format("<{}>", std::string_view(field.key()));
    if (path == "$key" && !message.key) set_sample_bytes(message.key, placeholder);
    if (path.starts_with(kHeaders) && !message.headers.view().find(path.substr(kHeaders.size())))
      SLUICE_CHECK(message.headers.add(path.substr(kHeaders.size()), as_bytes(placeholder)));
  }
  if (!message.payload) return std::vector{std::move(message)};
  const std::string payload(as_text(*message.payload));
  if (message.format == SLUICE_FORMAT_RAW) message.format = format_of(payload);
  transform::Arena arena;
  const transform::Value content = transform::parse_json(payload, arena).value_or(transform::Value());
  // A queue's arrays are split later, by the event rule.
  const bool splits = id_ == "webhook_source" && settings_.contains("mode") && settings_.at("mode") == "auto";
  if (!splits || !content.is(transform::Kind::kArray)) return std::vector{std::move(message)};
  std::vector<Record> items;
  for (const transform::Value& item : content.items()) {
    std::string text;
    SLUICE_CHECK(transform::write_json(item, text));
    Record& record = items.emplace_back(message);
    set_sample_bytes(record.payload, text);
    record.format = SLUICE_FORMAT_JSON;
  }
  return items;
}

}  // namespace sluice::app
