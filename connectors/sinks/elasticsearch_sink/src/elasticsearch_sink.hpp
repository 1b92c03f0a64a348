// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <sluice/change/table_schema.hpp>
#include <sluice/mirror/mirror.hpp>
#include <sluice/mirror/verify.hpp>
#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>

#include "bulk_api.hpp"
#include "connectors/lib/cdc/unsigned_columns.hpp"
#include "connectors/lib/documents/assigned_topics.hpp"
#include "connectors/lib/documents/renaming_target.hpp"
#include "connectors/lib/documents/retry_order.hpp"
#include "connectors/lib/upserts/keyless_rows.hpp"
#include "described_rows.hpp"
#include "field_names.hpp"
#include "index_target.hpp"
#include "schema_mapping.hpp"

namespace sluice::elasticsearch_sink {

// Turns each record into one bulk item whose ID is the same on every attempt.
class ElasticsearchSink : public Sink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "elasticsearch_sink",
                                          .summary = "Indexes JSON documents in Elasticsearch or OpenSearch",
                                          .replay_idempotent = true,
                                          .parallel = true,
                                          .bulk = true};
  static constexpr auto kActions = mirror::kVerifyActions;

  ElasticsearchSink(Config config, Context& context);

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void revoke(std::span<const Assignment> parts) override;
  void write(const Batch& batch, WriteResult& result) override;
  void close() override { mirror_.reset(); }
  static std::string act_detached(const Config& settings, Context& context, const ActionRequest& request);

 private:
  static constexpr const char* kProbeFailed = "http.probe_failed";
  static constexpr const char* kKeyHint = R"(Name the key in `id`, as in id = "{field.NAME}", or set id = "" to append the rows.)";

  void send_batch(const Batch& batch);
  void settle_order(bool blames_next);
  [[nodiscard]] JsonValue read_document(const Batch& batch, const Record& record);
  void encode_document(const Batch& batch, const Record& record, std::string& out);
  void encode_tombstone(const Batch& batch, const Record& record, std::string& out);
  void write_source(const Record& record, JsonValue document, JsonWriter& json);
  void read_routing(const Record& record, JsonValue document);
  // Returns false if the ID is the record's position.
  bool select_id(const Batch& batch, const Record& record);
  // Call it for an ID that is not the record's position. Behaves as RetryOrder::admit does.
  [[nodiscard]] bool admit(const Record& record);
  void refuse_shared_indexes(std::span<const Assignment> parts);
  void select_index(const Batch& batch, const Record& record, JsonValue document = {});
  void choose_name(const NameTemplate::Input& input);
  void begin_item(std::string_view action, std::string& out) const;

  Settings settings_;
  Context& context_;
  Cluster cluster_;
  BulkApi api_;
  bool has_failed_probe_ = false;
  NameTemplate index_template_;
  NameTemplate id_template_;
  PayloadObject payload_;
  TableSchemaReader schemas_;
  SchemaMappings mappings_{cluster_};
  Documents documents_{cluster_, api_};
  Indexes indexes_{cluster_, api_, documents_};
  // A pipeline may change the types of the fields, and a payload field is always text.
  const bool infers_ = settings_.infer_types && settings_.pipeline.empty() && settings_.text_field.empty();
  DescribedRows rows_{cluster_, indexes_, context_, infers_, settings_.unsigned_integers, settings_.nested_text};
  FieldNames names_;
  cdc::UnsignedColumns unsigned_;
  StateIndex state_{settings_, context_, cluster_};
  documents::RetryOrder order_;
  upserts::KeylessRows keyless_{context_, "elasticsearch.no_key", kKeyHint, settings_.requires_keys()};
  documents::AssignedTopics topics_{context_};
  const bool has_plain_names_ = settings_.mode != Mode::kDataStream && settings_.alias() != settings_.index;
  NameTemplate alias_template_{"/index", settings_.alias()};
  std::map<std::string, std::string> chosen_;  // by full name, in this batch
  std::string alias_;
  JsonDocument key_;
  BulkBody body_;
  std::string index_;  // of the record being encoded
  std::string id_;
  std::string routing_;
  std::string source_;
  bool has_reported_routing_ = false;
  // In cdc mode.
  std::optional<IndexTarget> index_target_;
  std::optional<documents::RenamingTarget> target_;
  std::optional<mirror::Mirror> mirror_;
};

}  // namespace sluice::elasticsearch_sink
