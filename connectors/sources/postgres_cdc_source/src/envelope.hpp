// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "catalog.hpp"
#include "connectors/lib/cdc/envelope.hpp"
#include "connectors/lib/postgres/row_format.hpp"

namespace sluice::postgres {

using cdc::Event, cdc::Outbox, cdc::RowImages;

// When and where an event happened.
struct Stamp {
  Position position;
  std::uint64_t lsn = 0;
  std::int64_t time_us = 0;
  std::uint32_t xid = 0;  // 0 in a snapshot
};

// Builds one table's events, with PostgreSQL's headers and "source" object.
class Envelope {
 public:
  Envelope(const CdcConfig& config, const Capture& capture, const TableName& table, const std::vector<SourceColumn>& columns,
           Connection& catalog);

  [[nodiscard]] Event event(char op, const Stamp& stamp, const RowImages& rows) const;
  [[nodiscard]] Event truncate(const Stamp& stamp) const;
  [[nodiscard]] const RowFormat& format() const { return format_; }

 private:
  RowFormat format_;
  std::shared_ptr<const cdc::Destination> destination_;
  std::string source_;  // the constant start of the "source" object
  std::string slot_;
};

}  // namespace sluice::postgres
