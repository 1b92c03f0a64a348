// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "connectors/lib/containers/shared_strings.hpp"
#include "connectors/lib/containers/workbook_writer.hpp"
#include "connectors/lib/containers/xls_code_page.hpp"
#include "connectors/lib/containers/xls_records.hpp"

namespace sluice::containers {

// What a sheet needs from its workbook.
struct XlsContext {
  // Reads a string whose length has just been read.
  [[nodiscard]] std::string read_text(XlsRecords& records, std::size_t length) {
    return version == 8 ? records.unicode(length) : code_page.decode(records.bytes(length));
  }
  [[nodiscard]] NumberRole role_of(std::uint16_t format) const;

  int version;
  SharedStrings strings;
  XlsCodePage code_page = {};
  std::map<std::uint16_t, NumberRole> formats = {};
  std::vector<NumberRole> styles = {};
};

// Adds the sheet whose section `records` has begun. Throws ContainerError and CancelledError.
void add_xls_sheet(XlsRecords& records, XlsContext& context, SheetHead head, WorkbookWriter& book);

}  // namespace sluice::containers
