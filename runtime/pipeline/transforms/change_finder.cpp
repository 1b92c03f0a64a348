// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/transforms/change_finder.hpp"

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/base/text.hpp"
#include "runtime/config/transforms/transform_config.hpp"
#include "runtime/pipeline/transforms/json_member.hpp"
#include "runtime/plugin/outcome.hpp"
#include "runtime/transform/json.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::size_t kFoundNameBytesMax = 256;

std::optional<std::string> changed_table(const transform::Value& document) {
  const transform::Value event = document.find("op") != nullptr ? document : member_or_null(document, "payload");
  const std::string_view op = member_or_null(event, "op").text();
  if (op.size() != 1 || !std::string_view("crudt").contains(op)) return std::nullopt;
  const transform::Value source = member_or_null(event, "source");
  const auto either = [&](std::string_view name, std::string_view other) {
    const std::string_view text = member_or_null(source, name).text();
    return text.empty() ? member_or_null(source, other).text() : text;
  };
  const std::string_view table = either("table", "collection");
  const std::string_view schema = either("schema", "db");
  if (table.empty()) return std::nullopt;
  return fmt::format("{}{}{}", schema, schema.empty() ? "" : ".", table);
}

bool has_setting(const boost::json::value& settings, std::string_view pointer, const boost::json::value& wanted) {
  boost::system::error_code absent;
  const boost::json::value* const found = settings.find_pointer(pointer, absent);
  return found != nullptr && *found == wanted;
}

}  // namespace

ChangeFinder::ChangeFinder(const config::ConnectorConfig& config) {
  boost::system::error_code invalid;
  const boost::json::value chain = boost::json::parse(config.transforms_json, invalid);
  const auto reads = [&](const char* type) {
    return has_setting(chain, "/input_format", type) || has_setting(chain, "/input_format/type", type);
  };
  expects_changes_ = reads("connect_json") || has_setting(chain, "/input_format/connect_types", true) ||
                     has_setting(boost::json::parse(config.plugin_config_json, invalid), "/mode", "cdc");
  if (!reads("avro") && !reads("protobuf") && !reads("json_schema")) return;
  boost::json::value format = chain.at("input_format");
  // A value that cannot be converted must not hide its table.
  if (format.is_object()) format.get_object().erase("connect_types");
  decoding_ = config;
  decoding_->transforms_json = boost::json::serialize(boost::json::object{{"input_format", format}, {"output_format", "json"}});
}

ChangeFinder::~ChangeFinder() = default;

void ChangeFinder::add_table(std::string_view json, std::set<std::string>& tables) const {
  if (json.starts_with("\xEF\xBB\xBF")) json.remove_prefix(3);
  transform::Arena arena;
  const auto document = transform::parse_json(json, arena);
  if (!document && expects_changes_) tables.insert("");
  if (const auto table = document ? changed_table(*document) : std::nullopt) tables.insert(clean_text(*table, kFoundNameBytesMax));
}

Result<std::set<std::string>> ChangeFinder::tables_of(std::span<const RecordView> records) {
  std::set<std::string> tables;
  if (!decoding_ || records.empty()) {
    for (const RecordView& record : records) add_table(as_text(*record.payload), tables);
    return tables;
  }
  const std::lock_guard lock(mutex_);
  if (!decoder_) {
    SLUICE_TRY(decoder_, config::make_chain(*decoding_));
  }
  std::optional<std::string> unavailable;
  decoder_->run(records, {}, [&](std::size_t, const transform::Transformed& result) {
    if (result.failure && result.failure->error.kind() == ErrorKind::kRetry) unavailable = result.failure->error.message();
    add_table(result.outputs.empty() ? "" : as_text(result.outputs.front().record.payload.value_or(Bytes())), tables);
  });
  if (unavailable) return fail(sluice::Errc::kTimeout, clean_text(*unavailable, plugin::kOutcomeTextBytesMax, decoding_->secrets));
  return tables;
}

}  // namespace sluice::pipeline
