// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/debezium/table_encoder.hpp"
#include "event_writer.hpp"

namespace sluice::mysql_cdc {

[[nodiscard]] std::shared_ptr<cdc::Encoder> debezium_encoder(const CaptureParts& parts, const Layout& table);
// Writes the members of "source" that follow "table". A snapshot row has the position `last`.
void write_debezium_source(const Stamp& stamp, const Bookmark& last, JsonWriter& json);

void note_loss(State& state, const TableName& table, const std::string& column, debezium::Loss loss);
// Consumers keep the rows of a table that is no longer captured under this name, until a snapshot begins with a truncate event.
void note_dropped(const CaptureParts& parts, const TableName& table);
// Also shows the tables that have TableState::unsent.
void show_shared_topics(const CaptureParts& parts, cdc::StatusBoard::Conditions& conditions);

}  // namespace sluice::mysql_cdc
