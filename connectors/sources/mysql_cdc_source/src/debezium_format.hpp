// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/debezium/table_encoder.hpp"
#include "event_writer.hpp"

namespace sluice::mysql_cdc {

// Writes the events of one layout in Debezium's envelope.
class DebeziumFormat {
 public:
  DebeziumFormat(const CaptureParts& parts, const Layout& table);

  [[nodiscard]] cdc::Event event(char op, const Stamp& stamp, const cdc::RowImages& rows);
  [[nodiscard]] const debezium::TableEncoder& encoder() const { return encoder_; }

 private:
  const CaptureParts parts_;
  const std::string source_start_;
  debezium::TableEncoder encoder_;
  std::string source_;
};

void note_loss(State& state, const TableName& table, const std::string& column, debezium::Loss loss);
// Consumers keep the rows of a table that is no longer captured under this name, until a snapshot begins with a truncate event.
void note_dropped(const CaptureParts& parts, const TableName& table);
void forget_dropped(const CaptureParts& parts, const TableName& table);
void show_shared_topics(const CaptureParts& parts, cdc::StatusBoard::Conditions& conditions);

}  // namespace sluice::mysql_cdc
