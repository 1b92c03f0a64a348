// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <span>
#include <string>

#include <sluice/change/table_schema.hpp>
#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/http/bulk.hpp>
#include <sluice/json_writer.hpp>

#include "settings.hpp"
#include "tasks.hpp"

namespace sluice::meilisearch_sink {

// Stores each record as a document, whose ID is the same in every attempt.
class RecordWriter final : public ChunkedSink {
 public:
  RecordWriter(const Settings& settings, HttpApi& api, Context& context);

 private:
  struct Upload {
    std::string index, documents;
    Task task;
  };

  void push(const Batch& batch, std::span<const Record> records) override;
  [[nodiscard]] std::string choose_key(const std::string& index, const Record& first);
  void write_document(const Batch& batch, const Record& record, const std::string& index, JsonWriter& json);

  HttpApi& api_;
  TaskQueue tasks_;
  NameTemplate index_;
  bool has_index_per_topic_;
  std::string configured_key_;
  bool wraps_payload_;
  PayloadObject payload_;
  PayloadObject fields_{"", "payload_field, and use an index without a key field"};
  TableSchemaReader schemas_;
  std::map<std::string, std::string> keys_;    // the primary key of each index
  std::map<std::string, std::string> owners_;  // the table of each index, because two topics can give one name
  Upload upload_;                              // outlives a failed poll, so that the retry does not send the documents again
};

}  // namespace sluice::meilisearch_sink
