// SPDX-License-Identifier: Apache-2.0
#include "envelope.hpp"

#include <fmt/format.h>

namespace sluice::postgres {

Envelope::Envelope(const CdcConfig& config, const Capture& capture, const TableName& table, const std::vector<SourceColumn>& columns,
                   Connection& catalog)
    : format_(columns, catalog),
      source_(fmt::format(R"("connector":"postgresql","name":{},"db":{},"schema":{},"table":{})", json_string(config.slot),
                          json_string(PQdb(catalog.get())), json_string(table.schema), json_string(table.name))),
      slot_(capture.system_id + '/' + capture.slot) {
  // One partition, because truncates and key changes must stay in order with every other event of the table.
  destination_ = std::make_shared<cdc::Destination>(
      cdc::Destination{.topic = table.topic(config),
                       .route = {.partition = 0},
                       .headers = {{cdc::kColumnsHeader, format_.header()}, {cdc::kGenerationHeader, capture.generation}}});
}

Event Envelope::event(char op, const Stamp& stamp, const RowImages& rows) const {
  return cdc::make_event(destination_, format_, op, stamp.time_us, rows, [&](std::string& out) {
    out += source_;
    if (stamp.xid == 0) {
      out += R"(,"snapshot":"true","txId":null)";
    } else {
      cdc::append_number(out, R"(,"snapshot":"false","txId":)", stamp.xid);
    }
    cdc::append_number(out, R"(,"ts_ms":)", stamp.time_us / 1000);
    cdc::append_number(out, R"(,"lsn":)", stamp.lsn);
    cdc::append_number(out, R"(,"commit_lsn":)", stamp.position.lsn);
    cdc::append_number(out, R"(,"index":)", stamp.position.index);
  });
}

Event Envelope::truncate(const Stamp& stamp) const {
  Event out = event('t', stamp, {});
  out.header = {kSlotHeader, slot_};
  return out;
}

}  // namespace sluice::postgres
