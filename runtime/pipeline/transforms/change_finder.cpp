// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/transforms/change_finder.hpp"

#include <boost/json.hpp>

#include "runtime/base/text.hpp"
#include "runtime/changes/event_reader.hpp"
#include "runtime/changes/settings.hpp"
#include "runtime/config/transform_config.hpp"
#include "runtime/plugin/outcome.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::pipeline {
namespace {

bool has_setting(const boost::json::value& settings, std::string_view pointer, const boost::json::value& wanted) {
  boost::system::error_code absent;
  const boost::json::value* const found = settings.find_pointer(pointer, absent);
  return found != nullptr && *found == wanted;
}

}  // namespace

ChangeFinder::ChangeFinder(const config::ConnectorConfig& config)
    : expects_changes_(changes::expects_changes(config.plugin_config_json, config.transforms_json)) {
  boost::system::error_code invalid;
  const boost::json::value chain = boost::json::parse(config.transforms_json, invalid);
  const auto reads = [&](const char* type) {
    return has_setting(chain, "/input_format", type) || has_setting(chain, "/input_format/type", type);
  };
  if (!reads("avro") && !reads("protobuf") && !reads("json_schema")) return;
  boost::json::value format = chain.at("input_format");
  // A value that cannot be converted must not hide its table.
  if (format.is_object()) format.get_object().erase("connect_types");
  decoding_ = config;
  decoding_->transforms_json = boost::json::serialize(boost::json::object{{"input_format", format}, {"output_format", "json"}});
}

ChangeFinder::~ChangeFinder() = default;

void ChangeFinder::add_table(std::string_view json, std::set<std::string>& tables) const {
  const auto event = changes::read_event(json);
  if (event ? !event->table.empty() : expects_changes_) tables.insert(event ? event->table : "");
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
