// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change_event.hpp>
#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>

#include <sluice/change/encoding_check.hpp>
#include "bulk_api.hpp"
#include "checkpoints.hpp"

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

  ElasticsearchSink(Config config, Context& context);

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void write(const Batch& batch, WriteResult& result) override;

 private:
  void encode_document(const Batch& batch, const Record& record, std::string& out);
  void write_changes(const Batch& batch);
  // Sends the rows so far, and marks the tables of the rejected ones as incomplete.
  void send_changes(const Batch& batch, cdc::TopicTracker& tracker);
  void encode_change(const Batch& batch, const Record& record, cdc::TopicTracker& tracker, std::string& out);
  // Throws RecordError unless the dead letter is the last event of the document id_.
  void check_retry(const Record& record);
  void truncate(const Batch& batch, const Record& record, const std::string& table, cdc::TopicTracker& tracker);
  void select_index(const Batch& batch, const Record& record);
  void begin_item(std::string_view action, std::string& out) const;

  Settings settings_;
  Context& context_;
  Cluster cluster_;
  BulkApi api_;
  Checkpoints checkpoints_;
  NameTemplate index_template_;
  NameTemplate id_template_;
  PayloadObject payload_;
  cdc::EncodingCheck encoding_{context_};
  ChangeEventReader changes_{"elasticsearch.rejected", KeyChanges::kDeleteAndInsert};
  std::map<std::string, std::string> table_of_index_;
  BulkBody body_;
  std::vector<std::string> row_ids_;  // in cdc mode; empty for a retried dead letter and a row without a document
  std::uint32_t reported_ = 0;        // the rejections of the rows below it are in the tracker
  std::string index_;                 // of the record being encoded
  std::string id_;
};

}  // namespace sluice::elasticsearch_sink
