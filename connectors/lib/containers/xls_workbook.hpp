// SPDX-License-Identifier: Apache-2.0
// Reads a workbook in the binary format of Excel 2 to 2003.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/containers/workspace.hpp"

namespace sluice::containers {

// `head` is the start of a file. It is also true for other documents in a compound file, such as .doc.
[[nodiscard]] bool starts_like_xls(std::string_view head);

// Adds the sheets that have values, as unpack_workbook() does. A backup or a template is added as unreadable. So is another document,
// unless it is named like a workbook or a CSV file, which must not be skipped. Throws ContainerError and CancelledError.
void unpack_xls(const std::string& path, const std::string& shown, Workspace& space, std::vector<readers::SurveyInput>& inputs);

// Many programs export a web page or XML under the name of a workbook, because Excel opens it. Throws ContainerError for such a file.
void check_no_disguised_markup(std::string_view head);

}  // namespace sluice::containers
