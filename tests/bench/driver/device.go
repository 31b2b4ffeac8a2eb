// Counts what reaches the disk.

package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// writtenBytes is of the device that has the members' folder. Without a device, as on an overlay, it is what the kernel
// charges the members with. That counts a whole folio of the page cache each time that it gets dirty.
func (s *store) writtenBytes() (bytes float64, where string) {
	folder, err := os.Open(s.Folder)
	check("open the folder of "+s.Name, err)
	defer folder.Close()
	var about unix.Stat_t
	check("sync the folder of "+s.Name, unix.Syncfs(int(folder.Fd())))
	check("find the device of "+s.Name, unix.Fstat(int(folder.Fd()), &about))
	text, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(about.Dev), unix.Minor(about.Dev)))
	if err != nil {
		return s.proc("io", "write_bytes"), "in /proc"
	}
	const sectorsWritten, sectorBytes = 6, 512
	sectors, err := strconv.ParseFloat(strings.Fields(string(text))[sectorsWritten], 64)
	check("read the sectors of the device", err)
	return sectors * sectorBytes, "at the device"
}
