// SPDX-License-Identifier: Apache-2.0
// Reads an Office Open XML workbook: .xlsx, .xlsm and their templates.
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/containers/zip_archive.hpp"

namespace sluice::containers {

// The name of an Office document's main part, such as xl/workbook.xml or word/document.xml. Empty for any other archive.
[[nodiscard]] std::string find_main_part(ZipArchive& archive);

// Adds the sheets that have values, each shown as `shown`, a slash and its name. Throws ContainerError.
void unpack_workbook(ZipArchive& archive, const std::string& main_part, const std::string& shown, Workspace& space,
                     std::vector<readers::SurveyInput>& inputs);

}  // namespace sluice::containers
