// SPDX-License-Identifier: Apache-2.0
#include "file_source.hpp"

// Raise the version with kStateVersion: a daemon that refuses a newer state names the plugin version that wrote it.
SLUICE_PLUGIN("file_source", SLUICE_SDK_VERSION, sluice::file_source::FileSource);
