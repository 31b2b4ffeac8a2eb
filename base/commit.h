// The commit that this program was built from. CMake writes the definition. Any thread.
#pragma once

namespace base {

/// Such as "6f76f62a", with "-dirty" behind it if files were changed. "unknown" without git.
const char* commit();

}  // namespace base
